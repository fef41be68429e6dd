"""The page of `orrery-sim view`, driven by mouse and keyboard in headless Chromium.

usage: viewer_test.py ORRERY_VIEW_FIXTURE ORRERY_SIM [UNITTEST ARGUMENTS]
"""
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import unittest

from selenium.webdriver import ActionChains, Keys
from selenium.webdriver.common.actions.wheel_input import ScrollOrigin

from browser import Browser

FIXTURE, SIMULATOR = (str(pathlib.Path(path).resolve()) for path in sys.argv[1:3])
ROOT = pathlib.Path(__file__).resolve().parents[2]
# Equal as JavaScript numbers.
GOOD, BAD = 460000000000000001, 460000000000000002

# Seconds, lane, kind, text, and the fields that fixture_main.cc takes.
STORY = [
    (0, "node1", "boot", "clock 1 s"),
    (0, "node2", "boot", "clock 2 s"),
    (0, "client0", "boot", "clock 3 s"),
    (0.5, "node1", "leader", "region 4 term 5", "r=4"),
    (1, "bank0/client1", "begin", "transfer #1"),
    (1.2, "node1", "lock", f"{GOOD} locks bank/7", "k=bank/7", f"t={GOOD}", "r=4"),
    (1.9, "node1", "commit", f"{GOOD} commits bank/7", "k=bank/7", f"t={GOOD}", "r=4"),
    (2, "bank0/client1", "client", "transfer #1: acknowledged"),
    (2.5, "node1", "split", 'region 4 -> region 9 at key "bank/70"', "r=4", "r=9"),
    (2.7, "node2", "leader", "region 9 term 6", "r=9"),
    (3, "network", "fault", "partition node1 <-> node2 x1"),
    (3.2, "network", "fault", "clog_send node2 -> * x1"),
    (3.5, "node1", "crash", "power_loss"),
    (4, "network", "fault", "heal rule 1"),
    (4.2, "node2", "leader", "region 4 term 6", "r=4"),
    (4.4, "network", "fault", "connection_reset epoch 2"),
    (5, "node1", "boot", "clock 6 s"),
    (5.2, "network", "fault", "heal the network"),
    (5.5, "node2", "merge", "region 9 -> region 4", "r=9", "r=4"),
    (5.7, "node1", "fault", "pause "),
    (5.7, "nemesis", "fault", "pause#1 store1, 0.800 s"),
    (6, "bank0/client2", "begin", "transfer #1"),
    (6.2, "node2", "lock", f"{BAD} locks bank/70", "k=bank/70", f"t={BAD}", "r=4", "witness", "anomaly"),
    (6.5, "node1", "fault", "resume"),
    (7, "node2", "rollback", f"{BAD} is rolled back", "k=bank/70", f"t={BAD}", "r=4", "witness"),
    (7.5, "bank0/client2", "client", "transfer #1: outcome unknown"),
    (8, "invariant", "violation", "the total is 99", "violation"),
    (9, "gateway", "novelty", "a kind from the future"),
    (9.5, "node2", "collect", f"the version of {GOOD} is removed", f"t={GOOD}"),
    (10, "invariant", "verdict", "bank: the total is 99"),
]
MARKUP = "</script><!--<script>document.title='x'</script><img src=x onerror=alert(1)>&amp;'\"@DATA@"


def setUpModule():
    global browser, folder
    browser = unittest.enterModuleContext(Browser())
    folder = pathlib.Path(unittest.enterModuleContext(tempfile.TemporaryDirectory()))


class PageTest(unittest.TestCase):
    def tearDown(self):
        self.assertEqual(browser.errors(), [])

    def show(self, page):
        browser.open(page)
        browser.until("the first frame", lambda: browser.driver.execute_script(
            "return performance.getEntriesByName('painted').length"))

    def show_made_up(self, events, title="bank seed 1", outcome="bank", words="the total is 99\nnot 100"):
        lines = "".join("\t".join([str(round(seconds * 1e9)), *fields]) + "\n" for seconds, *fields in events)
        page = folder / f"{self.id()}.html"
        page.write_bytes(subprocess.run([FIXTURE, title, outcome, words], input=lines.encode(errors="surrogateescape"),
                                        stdout=subprocess.PIPE, check=True).stdout)
        self.show(page)

    def next_frame(self):
        browser.driver.execute_async_script("requestAnimationFrame(() => requestAnimationFrame(arguments[0]))")

    def texts(self, selector):
        return browser.driver.execute_script("return [...document.querySelectorAll(arguments[0])].map(e => e.textContent)",
                                             selector)

    def kinds(self):
        return self.texts("#rows .swatch")

    def facts(self):
        return dict(zip(self.texts("#details dt"), self.texts("#details dd"), strict=True))

    def window(self):
        """Its start and its length, in seconds."""
        length, unit, start = re.fullmatch(r"(\S+) (\S+)\nfrom (\S+) s", browser.text("#window")).groups()
        return float(start), float(length) * {"s": 1, "ms": 1e-3, "µs": 1e-6}[unit]


class Story(PageTest):
    def setUp(self):
        self.show_made_up(STORY)

    def point(self, seconds, lane, below):
        """In the plot of the whole run, `below` pixels under the top of a lane."""
        self.next_frame()
        plot = browser.find("#plot").rect
        return (seconds + 0.1) / 10.2 * plot["width"], browser.find(f'#labels [title="{lane}"]').rect["y"] - plot["y"] + below

    def click(self, seconds, lane, below=9):
        browser.click_at("#plot", *self.point(seconds, lane, below))

    def pixel(self, *place):
        return browser.driver.execute_script(
            "return [...document.getElementById('plot').getContext('2d').getImageData(...arguments, 1, 1).data]",
            *self.point(*place))

    def test_opens_on_the_violation_and_its_witness(self):
        self.assertEqual(browser.text("#words"), "the total is 99\nnot 100")
        self.assertIn("the total is 99", browser.text('#rows [aria-selected="true"].alarm'))
        self.assertEqual(self.texts("#rows .witness .swatch"), ["lock", "rollback", "violation"])
        start, length = self.window()
        self.assertTrue(start < 6.2 and 8 < start + length < 9, (start, length))
        self.assertEqual(browser.text("#details code"), "orrery-sim explain made-up.capsule --break-at 27")
        self.assertNotIn("faults now", self.facts())
        browser.screenshots("viewer-story")
        browser.click("#suspects button")
        self.assertEqual(browser.text("#details p"), f"{BAD} locks bank/70")
        browser.click('#suspects [data-field="key"]')
        self.assertEqual(self.kinds(), ["lock", "rollback"])

    def test_a_click_on_a_tick_shows_the_event_in_its_circumstances(self):
        browser.press("0")
        self.click(4.2, "node2")
        self.assertEqual(self.facts(), {"time": "4.200000000 s", "actor": "node2", "regions": "4",
                                        "leaders": "node2: region 4 term 6",
                                        "faults now": "network: clog_send node2 -> * x1node1: down: power_loss"})
        self.click(9, "gateway")
        self.assertIn("a kind from the future", browser.text("#details"))
        self.click(1, "gateway")
        self.assertIn("This run", browser.text("#details"))

    def test_each_span_ends_where_it_should(self):
        browser.press("0")
        for place, label, end in [
                ((3, "node1", 41), "region 4 term 5", "3.500000000 s, crash"),
                ((4.3, "node1", 41), "down: power_loss", "5.000000000 s, boot"),
                ((6, "node1", 25), "pause", "6.500000000 s, fault"),
                ((3.5, "node2", 25), "region 9 term 6", "5.500000000 s, merge"),
                ((9, "node2", 40), "region 4 term 6", "the end of the run"),
                ((3.6, "network", 25), "partition node1 <-> node2 x1", "4.000000000 s, fault"),
                ((4.8, "network", 40), "clog_send node2 -> * x1", "5.200000000 s, fault"),
                ((1.5, "by start time", 9), f"{GOOD}", "1.900000000 s, commit"),
                ((6.6, "in the witness", 9), f"{BAD}", "7.000000000 s, rollback"),
                ((1.5, "bank0/client1", 9), "transfer #1: acknowledged", "2.000000000 s, client"),
                ((7, "bank0/client2", 9), "transfer #1: outcome unknown", "7.500000000 s, client")]:
            with self.subTest(label):
                self.click(*place)
                self.assertEqual((browser.text("#details p"), self.facts()["to"]), (label, end))

    def test_filters(self):
        browser.press("0")
        for field, query, kinds in [
                ("key", "bank/7", ["lock", "commit"]), ("key", "nk/7", ["lock", "commit", "lock", "rollback"]),
                ("region", "9", ["split", "leader", "merge"]), ("txn", f"start_ts {BAD}", ["lock", "rollback"]),
                ("text", "CLIENT2", ["begin", "client"]), ("text", "002 IS", ["rollback"]), ("key", "absent", [])]:
            with self.subTest(query):
                browser.click(f"#{field}")
                browser.press(query)
                self.assertEqual(self.kinds(), kinds)
                browser.click("#clear")
                browser.click("#zoom-all")
                self.assertEqual(browser.text("#count"), f"{len(STORY)} events")
        browser.click('#categories [title*="fault"]')
        self.assertEqual(browser.text("#count"), f"{len(STORY) - 13} events")

    def test_context_adds_faults_and_only_the_regions_involved(self):
        browser.press("0/bank/70", Keys.ENTER, "c")
        self.assertEqual(browser.text("#count"), f"{2 + 12 + 2 + 4} events")

    def test_by_keyboard_alone_from_the_violation_to_the_history_of_a_key(self):
        browser.press("p")
        self.assertIn(f"{BAD} is rolled back", browser.text("#details"))
        browser.press(Keys.ESCAPE, Keys.ENTER, Keys.TAB, Keys.ENTER)
        self.assertEqual((browser.find("#key").get_attribute("value"), self.kinds()), ("bank/70", ["lock", "rollback"]))
        browser.press(Keys.ESCAPE, Keys.ARROW_UP)
        self.assertEqual(self.texts("#details code"), ["orrery-sim explain made-up.capsule --break-at 23",
                                                       "orrery-sim explain made-up.capsule --key bank/70"])
        browser.press("v")
        self.assertEqual(browser.find("#key").get_attribute("value"), "")
        browser.press("o")
        self.assertEqual(self.kinds(), ["lock", "rollback", "violation"])
        browser.press("x0", Keys.END, "kk")
        self.assertIn("novelty", browser.text('#rows [aria-selected="true"]'))
        browser.press("?")
        self.assertTrue(browser.find("#help").is_displayed())
        browser.screenshots("viewer-help")
        browser.press(Keys.ESCAPE)
        self.assertFalse(browser.find("#help").is_displayed())

    def test_zoom_and_pan(self):
        browser.press("0++")
        start, length = self.window()
        self.assertAlmostEqual(length, 10.2 / 4, 1)
        browser.press(Keys.ARROW_LEFT)
        self.assertAlmostEqual(self.window()[0], start - length / 5, 1)
        plot, overview = browser.find("#plot"), browser.find("#overview")
        quarter = plot.size["width"] // 4
        ActionChains(browser.driver).drag_and_drop_by_offset(overview, quarter, 0).perform()
        self.assertEqual([round(value, 1) for value in self.window()], [5, 2.5])
        ActionChains(browser.driver).drag_and_drop_by_offset(plot, quarter, 0).perform()
        self.assertAlmostEqual(self.window()[0], 5 - 2.55 / 4, 1)
        ActionChains(browser.driver).scroll_from_origin(ScrollOrigin.from_element(plot), 0, -200).perform()
        browser.until("the wheel to zoom in", lambda: self.window()[1] < 2)

    def test_sections_fold(self):
        self.assertEqual(self.texts("#labels div"), ["invariant", "gateway", "nemesis", "network", "node1", "node2",
                                                     "in the witness", "by start time", "bank0/client1", "bank0/client2"])
        browser.click('#labels [title="Other machines"]')
        self.assertIn("client0", self.texts("#labels div"))
        browser.press(Keys.SPACE)
        self.assertNotIn("client0", self.texts("#labels div"))

    def test_the_canvas_follows_the_theme(self):
        browser.prefer("dark")
        self.assertLess(max(self.pixel(1, "Stores", 9)[:3]), 80)
        browser.press("t")
        self.assertGreater(min(self.pixel(1, "Stores", 9)[:3]), 200)


class OddRuns(PageTest):
    def test_markup_and_invalid_bytes_stay_text(self):
        self.show_made_up([(1, MARKUP, MARKUP, MARKUP + "\udcff", f"k={MARKUP}", "violation"), (1, "node1", "write", "", "k=")],
                          MARKUP, MARKUP, MARKUP + "\udcc3")
        self.assertEqual(self.texts("#title, #outcome, #words, #details p"),
                         [MARKUP, MARKUP, MARKUP + "\ufffd", MARKUP + "\ufffd"])
        self.assertEqual(shlex.split(self.texts("#details code")[1])[-1], MARKUP)
        browser.click('#details [data-field="key"]')
        self.assertEqual((self.kinds(), self.texts("#labels div")[-1]), ([MARKUP], MARKUP))
        self.assertEqual((len(browser.all("script")), browser.all("img")), (2, []))
        browser.press("xj")
        browser.click('#details [data-field="key"]')
        self.assertEqual(self.kinds(), ["write"])

    def test_texts_arrive_whole(self):
        texts = ["", "1", "123", "a12b345", "0001234 56 789é\\x00", " ".join(str(1000 + i) for i in range(1100))]
        self.show_made_up([(1, "node1", "write", text) for text in texts], outcome="ok")
        self.assertEqual(self.texts("#rows .row > :last-child"), texts)

    def test_every_anomaly_stands_out_among_events_of_the_same_moment(self):
        crowd = [(1, "node1", kind, kind) for kind in ("split", "anomaly", "commit")]
        self.show_made_up([*crowd, (2, "node1", "boot", "")], outcome="ok")
        self.assertEqual(self.texts("#rows .alarm .swatch"), ["anomaly"])
        browser.click_at("#plot", browser.find("#plot").size["width"] / 2, 28)
        self.assertEqual(browser.text("#details h2"), "anomaly")

    def test_pipelined_commands_of_a_served_program_meet_their_replies(self):
        lines = [("request", "INCR"), ("request", "INCR"), ("request", 'SET key " -> " "1"'), ("reply", "pushed"),
                 ("reply", "INCR -> 1"), ("reply", "INCR -> no reply, outcome unknown"),
                 ("reply", 'SET key " -> " -> error OOM')]
        self.show_made_up([(second, "program/conn1", *line) for second, line in enumerate(lines)], outcome="ok")
        for steps, (outcome, end) in enumerate([("acknowledged", 4), ("unknown", 5), ("failed", 6)]):
            browser.press(Keys.ESCAPE, Keys.HOME, "j" * steps)
            browser.click("#details dd button:last-child")
            self.assertEqual((self.facts()["outcome"], self.facts()["to"]), (outcome, f"{end}.000000000 s, reply"))

    def test_replies_that_repeat_only_the_keys_end_their_commands(self):
        for request, reply in [('EVAL "return key" "1" key "a"', 'EVAL key "a"'),
                               ('MSET key "a" "1" key "b" "2" and 4 more', 'MSET key "a" key "b"'),
                               ("AUTH (credentials hidden)", "AUTH"), ('"no such" "1"', '"no such"')]:
            with self.subTest(request):
                self.show_made_up([(1, "program/conn1", "request", request), (2, "program/conn1", "reply", f"{reply} -> 1")],
                                  outcome="ok")
                browser.press(Keys.ESCAPE, Keys.HOME)
                browser.click("#details dd button")
                self.assertEqual(self.facts()["to"], "2.000000000 s, reply")

    def test_filters_take_keys_as_the_program_wrote_them(self):
        keys = {"write": r"\xc3\xbc\xc3\xb1\xc3\xad", "lock": r"a\x22\x5cb", "commit": "k" * 200 + "...(201 bytes)"}
        self.show_made_up([(1, "node1", kind, f'key "{key}"', f"k={key}") for kind, key in keys.items()], outcome="ok")
        for field, query, kind in [("key", "üñí", "write"), ("key", r"\xc3\xbcñ", "write"), ("text", 'key "üñ', "write"),
                                   ("key", 'a"\\b', "lock"), ("key", "k" * 201, "commit")]:
            with self.subTest(query):
                browser.find(f"#{field}").send_keys(query)
                self.assertEqual(self.kinds(), [kind])
                browser.click("#clear")

    def test_a_stall_that_no_scenario_asked_for_is_explained(self):
        self.show_made_up([(1, "node1", "fault", "fresh_jump 4 ms within a turn")], outcome="ok")
        browser.press(Keys.ESCAPE, Keys.HOME)
        self.assertIn("The process stalled", browser.text("#details"))

    def test_the_policy_refuses_other_scripts(self):
        self.show_made_up(STORY)
        page = folder / "tampered.html"
        page.write_text((folder / f"{self.id()}.html").read_text().replace("<main>", "<script>window.ran = 1</script><main>"))
        self.show(page)
        self.assertIsNone(browser.driver.execute_script("return window.ran"))
        self.assertIn("Content Security Policy", "".join(browser.errors()))

    def test_a_run_without_events(self):
        self.show_made_up([], outcome="ok", words="")
        browser.press("vnpjkzfo+-0", Keys.ESCAPE, Keys.END, Keys.PAGE_DOWN)
        self.assertEqual(browser.text("#count"), "0 events")
        self.assertFalse(browser.find("#failure").is_displayed())

    def test_both_ends_of_a_long_list_are_reached(self):
        count = 400_000  # More than fit at their natural height.
        self.show_made_up(((i / 1e4, "node1", "write", f"value {i}") for i in range(count)), outcome="ok")
        for key, text in ((Keys.END, f"value {count - 1}"), (Keys.HOME, "value 0")):
            browser.press(Keys.ESCAPE, key)
            self.assertEqual(browser.text('#rows [aria-selected="true"] :last-child'), text)


class Command(PageTest):
    def simulator(self, *words, code=0):
        done = subprocess.run([SIMULATOR, *map(str, words)], cwd=folder, capture_output=True, text=True)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def test_a_failing_seed_and_its_capsule_show_the_same_run(self):
        # Every seed of the canary fails, but some end with a store that notices its damage, and not with a violation.
        sources = (["--scenario", str(ROOT / "workloads/scenarios/canary.toml"), "--seed", str(seed)] for seed in range(1, 20))
        source = next(words for words in sources
                      if subprocess.run([SIMULATOR, "run", *words], cwd=folder, capture_output=True).returncode == 10)
        self.assertEqual(self.simulator("view", *source).splitlines()[-1], f"canary-{source[-1]}.html")
        self.show(folder / f"canary-{source[-1]}.html")
        violation = browser.text('#rows [aria-selected="true"]')
        self.assertIn(browser.text("#words"), self.simulator("run", *source, "--capsule", "it's lost.capsule", code=10))
        self.assertIn(browser.text("#outcome"), violation)
        self.assertLessEqual({"node1", "node2", "node3", "set0/client0"}, set(self.texts("#labels div")))
        browser.screenshots("viewer-canary")
        self.simulator("view", "it's lost.capsule", "-o", "capsule.html")
        self.show(folder / "capsule.html")
        self.assertEqual(browser.text('#rows [aria-selected="true"]'), violation)
        self.assertEqual(shlex.split(browser.text("#details code"))[:4],
                         ["orrery-sim", "explain", "it's lost.capsule", "--break-at"])

    def test_a_real_run_has_leaders_operations_and_transactions(self):
        (folder / "small.toml").write_text('title = "t"\n[cluster]\nplacement = true\n[run]\nsafety_seconds = 1\n'
                                           '[[workload]]\nname = "bank"\nclients = 1\n')
        self.simulator("view", "--scenario", "./small.toml")
        self.show(folder / "small-1.html")
        browser.click("#text")
        browser.press("KvPrewrite", Keys.ENTER, Keys.HOME)
        self.assertIn("transaction, committed", self.facts()["part of"])
        self.assertRegex(self.facts()["leaders"], r"node\d: region \d+ term \d+")
        browser.press("x")
        browser.click("#text")
        browser.press("begin", Keys.ENTER, Keys.END)
        browser.click("#details dd button")
        self.assertEqual(self.facts()["outcome"], "acknowledged")

    def test_a_recording_shows_the_commands_of_its_program(self):
        program = ("import os, socket; host, port = os.environ['ORRERY_REDIS'].split(',')[0].rsplit(':', 1); "
                   "store = socket.create_connection((host, port)); store.sendall(b'INCR <b>\\r\\n'); store.recv(99)")
        self.simulator("serve", "--scenario", "serve/calm", "--record", "served.rec", "--", sys.executable, "-c", program)
        self.simulator("view", "served.rec")
        self.show(folder / "served.html")
        browser.press("/<b>", Keys.ENTER, Keys.HOME)
        self.assertRegex(self.facts()["part of"], '^INCR key "<b>" -> ')

    def test_bad_input_is_named_and_leaves_no_page(self):
        (folder / "cut.capsule").write_text("format = ")
        self.assertIn("cut.capsule", self.simulator("view", "cut.capsule", code=1))
        self.assertIn("absent", self.simulator("view", "--scenario", "absent", code=1))
        self.assertEqual([*folder.glob("cut.html"), *folder.glob("absent*")], [])
        self.assertIn("would replace its input", self.simulator("view", "cut.capsule", "-o", "./cut.capsule", code=1))
        self.assertIn("no/folder", self.simulator("view", "--scenario", ROOT / "workloads/scenarios/canary.toml",
                                                  "-o", "no/folder/page.html", code=14))


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
