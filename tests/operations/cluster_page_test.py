"""The cluster page in headless Chromium, against real stores. Its data in the simulator: tests/cluster/cluster_page_test.cc."""

import base64
import hashlib
import http.client
import http.server
import json
import os
import pathlib
import ssl
import threading

from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.select import Select

from browser import Browser
from cluster_case import ORRERY, WITHOUT_PD, ClusterCase, main
from clusters import DevCluster
from common import must

MARKUP = "<img src=x onerror=alert(1)></td><script>alert(2)</script>&amp;"
ODD = "z\"'\\ \n\u202e\u00e9"
ODD_SHOWN = "z\"'\\x5c \\x0a\\xe2\\x80\\xae\\xc3\\xa9"
LONG = "w" * 3000
DATA_PATHS = ("/ui/cluster", "/ui/regions", "/ui/history", "/ui/locate?key=61")
WEB = pathlib.Path(__file__).resolve().parents[2] / "server" / "web"


def fetch(connection, path):
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        return response, response.read().decode()
    finally:
        connection.close()


class PageCase(ClusterCase):
    def open(self, url, flags=()):
        self.browser = self.enterContext(Browser(1400, 1500, flags))
        self.browser.open(url)

    def find_key(self, text, kind="raw"):
        Select(self.browser.find("#kind")).select_by_value(kind)
        self.browser.find("#key").clear()
        self.browser.find("#key").send_keys(text, Keys.ENTER)

    def until_selected(self, region):
        self.browser.until(f"region {region['id']}", lambda: self.browser.text("#region h3") == f"Region {region['id']}")


class Open(PageCase):
    def test_a_cluster_from_its_keys_to_its_failure(self):
        cluster = self.found("[limits]\nslow_request_ms = 1\n")
        borders = [MARKUP, ODD, LONG, *(f"user/{number:02}" for number in range(0, 60, 3))]
        self.orrery("ctl", "region", "split", *(word for key in borders for word in ("--key", key)))
        for number in range(4):
            self.orrery("kv", "put", f"user/30/{number}", os.urandom(50_000).hex())
        self.open(f"http://127.0.0.1:{cluster.status_port(1)}/ui/")
        self.browser.until_text("#shown", f"{len(borders) + 2} regions")
        self.browser.until_text("#freshness", "Live")
        self.browser.until("the space of all stores", lambda: self.browser.text("#stores").count(" used, ") == 3)
        regions = self.regions()
        self.check_map(regions)
        self.check_traffic(regions)
        self.check_metrics()
        self.check_theme_and_policy()
        self.check_failures()

    def check_map(self, regions):
        browser = self.browser
        size = browser.find("#map").size
        browser.click_at("#map", size["width"] - 4, size["height"] - 10)
        self.until_selected(regions[-1])
        self.assertIn("the end of all keys", browser.text("#region"))
        browser.press(Keys.HOME, Keys.ARROW_RIGHT)
        self.until_selected(regions[1])
        self.assertIn(MARKUP, browser.text("#region"))
        browser.until_text("#region", f"version {regions[1]['epoch']['version']}, conf_ver")
        browser.press("+")
        browser.until_text("#shown", f"1 to 8 of {len(regions)}")
        browser.press(Keys.END)
        browser.until_text("#shown", f"to {len(regions)} of {len(regions)}")
        browser.click("#zoom-out")
        self.assertEqual(browser.text("#shown").split(",")[0], f"{len(regions)} regions")

        self.find_key(ODD_SHOWN)
        self.until_selected(regions[-2])
        self.assertIn(ODD_SHOWN, browser.text("#region"))
        self.find_key(ODD_SHOWN[:-4])
        self.until_selected(regions[-3])
        self.assertIn("w...(3000 bytes)", browser.text("#region"))
        browser.driver.execute_script("document.getElementById('key').value = 'w'.repeat(5000)")
        browser.find("#key").send_keys(Keys.ENTER)
        browser.until_text("#find-error", "the region of the key's first 3,000 bytes")
        self.until_selected(regions[-3])
        browser.find("#map").send_keys(Keys.HOME)
        self.until_selected(regions[0])
        self.assertFalse(browser.find("#find-error").is_displayed())
        self.find_key("anything", "redis")
        self.until_selected(regions[-1])

    def make_traffic(self):
        """Stores only sample requests, and forget them after a while, so whoever waits for them repeats this."""
        self.cluster.redis(2, [["INCR", MARKUP]] * 30 + ["GET counter"] * 100)

    def check_traffic(self, regions):
        browser = self.browser
        self.orrery("ctl", "hot", "limit", "user/07", "50")
        self.orrery("ctl", "region", "transfer", "--region", 2, "--to", self.regions()[-2]["leader"] % 3 + 1)
        browser.until("a hot key", lambda: self.make_traffic() or MARKUP in browser.text("#hot"))
        browser.until("a slow request", lambda: " ms" in browser.text("#slow") or self.make_traffic())
        browser.until_text("#operators", "finished")
        browser.until_text("#hot", "user/07")
        browser.click(f"#hot [data-region='{regions[4]['id']}']")
        browser.until_text("#region", "user/06")
        browser.click("#pause")
        browser.until_text("#freshness", "Paused")
        browser.click("#pause")
        browser.until_text("#freshness", "Live")
        browser.screenshots("cluster")

    def check_metrics(self):
        """One region has most of the bytes and another most of the requests, so each in turn covers the map's middle."""
        browser = self.browser
        size = browser.find("#map").size

        def middle_shows(text):
            browser.click_at("#map", size["width"] / 2, size["height"] * 0.6)
            return text in browser.text("#region")

        browser.click("[data-metric=load]")
        browser.until("the hottest region", lambda: middle_shows("Region 3\n") or self.make_traffic())
        browser.until_text("#region", "writes/s")
        browser.click("[data-metric=size]")
        browser.until("the largest region", lambda: middle_shows("user/30"))

    def check_theme_and_policy(self):
        browser = self.browser
        backgrounds = []
        for scheme, theme in (("light", ""), ("dark", ""), ("dark", "light"), ("light", "dark")):
            browser.prefer(scheme)
            Select(browser.find("#theme")).select_by_value(theme)
            backgrounds.append(browser.find("body").value_of_css_property("background-color"))
        self.assertNotEqual(backgrounds[0], backgrounds[1])
        self.assertEqual(backgrounds[:2], backgrounds[2:])
        Select(browser.find("#theme")).select_by_value("")
        self.assertEqual((browser.all("body img, body script"), browser.errors()), ([], []))
        response, _ = fetch(http.client.HTTPConnection("127.0.0.1", self.cluster.status_port(2), timeout=60), "/ui")
        self.assertRegex(response.headers["Content-Security-Policy"], "^default-src 'none'; script-src 'self';")
        self.assertEqual(response.headers["Connection"], "close")

    def check_failures(self):
        browser = self.browser
        self.cluster.stop(3, kill=True)
        browser.until_text("#problems", "Store 3 is unreachable")
        browser.until_text("#region", "3 (unreachable)")
        browser.until("no used space for store 3", lambda: " used" not in browser.text("#stores tbody tr:last-child"))
        browser.screenshots("cluster-store-lost")
        self.cluster.stop(2, kill=True)
        browser.until_text("#problems", "The placement driver is unreachable from store 1")
        browser.until_text("#region", "no majority")
        browser.until_text("#notable", "Without a majority")
        browser.screenshots("cluster-majority-lost")
        self.cluster.stop(1, kill=True)
        browser.until_text("#freshness", "Stale: data from")
        browser.until_text("#problems", "does not answer")
        browser.screenshots("cluster-stale")
        for store in self.cluster.stores:
            self.cluster.start(store)
        browser.until("recovery", lambda: (browser.text("#freshness"), browser.text("#problems")) == ("Live", ""))

    def test_without_a_placement_driver(self):
        self.cluster = self.define(1, **WITHOUT_PD).found()
        self.open(f"http://127.0.0.1:{self.cluster.status_port(1)}/ui")
        self.browser.until_text("#shown", "1 region")
        self.assertIn("no placement driver", self.browser.text("#operators"))
        self.find_key("any")
        self.browser.until_text("#region", "the end of all keys")
        self.browser.screenshots("cluster-no-pd")
        self.assertEqual(self.browser.errors(), [])


class LargeCluster(http.server.BaseHTTPRequestHandler):
    """The page's files, with data about more regions and stores than a test could start.

    Region N begins at key N. The last one has not reported to the placement driver yet.
    """

    REGIONS = 10_000
    STORES = 12

    def region(self, number):
        voters = [str((number * 5 + offset) % self.STORES + 1) for offset in range(3)]
        return {"id": str(number), "start": {"kind": "txn", "key": f"shop/customers/{number:06}/orders"}, "version": 1,
                "conf_version": 1, "leader": voters[0], "voters": voters, "bytes": (8 + number * 37 % 88) << 20,
                **({"end": None, "leader": "0", "bytes": 0} if number == self.REGIONS else {})}

    def survey(self):
        stores = [{"id": str(number), "address": f"store-{number}:7700", "state": "up", "error": "", "replicas": 2500,
                   "leaders": 833, "capacity_bytes": 500 << 30, "free_bytes": number * 30 << 30, "space_level": 0}
                  for number in range(1, self.STORES + 1)]
        return {"cluster": "7", "self": "1", "pd": {"leader": "1", "error": ""}, "regions_version": "1", "regions_age_ms": 0,
                "problems": [], "stores": stores, "operators": [], "hot_keys": [], "slow_requests": [],
                "region_loads": {"4321": {"reads": 9000, "writes": 0}, "9000": {"reads": 0, "writes": 1000}}}

    def history(self, store):
        return [{"age_ms": age * 10_000, "span_ms": 10_000, "requests": 9000 * store + age % 40 * 500, "errors": 0,
                 "median_us": 800 + 20 * store, "p99_us": 0 if store == 1 and 100 < age < 120 else 4000 + age % 7 * 100 * store,
                 "cpu_ms": 500 * store, "resident_bytes": (900 + 10 * store - age) << 20, "round_trip_us": 200 + store}
                for age in range(359, -1, -1)]

    def do_GET(self):
        if self.path == "/ui/cluster":
            kind, body = "application/json", json.dumps({"age_ms": 0, "survey": self.survey()})
        elif self.path == "/ui/history":
            kind, body = "application/json", json.dumps({number: self.history(number) for number in range(1, self.STORES + 1)})
        elif self.path == "/ui/regions":
            kind, body = "application/json", json.dumps([self.region(number) for number in range(1, self.REGIONS + 1)])
        else:
            name = self.path.removeprefix("/ui").lstrip("/") or "page.html"
            file = WEB / name if name == "style.css" else WEB / "cluster" / name
            kind, body = "text/" + file.suffix[1:].replace("js", "javascript"), file.read_text()
        self.send_response(200)
        self.send_header("Content-Type", kind)
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_):
        pass


class Large(PageCase):
    def test_every_one_of_thousands_of_regions_can_be_reached(self):
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), LargeCluster))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        url = f"http://127.0.0.1:{server.server_port}/ui"
        self.open(url)
        browser = self.browser
        browser.until_text("#shown", "10,000 regions")
        self.assertIn("at least 503 GiB", browser.text("#totals"))
        browser.until_text("#charts", "60 min ago")
        self.assertIn("0 to 12,750", browser.text("#charts figure:first-child"))
        self.assertEqual(browser.find("#charts figure:nth-child(3) [data-store='1']").get_attribute("d").count("M"), 2)
        browser.screenshots("cluster-large")
        browser.click("[data-metric=load]")
        browser.click("#notable span:last-child button")
        self.until_selected({"id": 9000})
        size = browser.find("#map").size
        browser.click_at("#map", size["width"] / 2, size["height"] / 2)
        self.until_selected({"id": 4321})
        browser.screenshots("cluster-large-load")
        browser.click("[data-metric=size]")
        for _ in range(4):
            browser.click("#zoom-in")
        browser.until_text("#shown", "4,301 to 4,340 of 10,000")
        browser.click("#later")
        browser.until_text("#shown", "4,341 to 4,380 of 10,000")
        browser.find("#map").send_keys(Keys.PAGE_UP, Keys.ARROW_LEFT)
        self.until_selected({"id": 4320})
        browser.open(f"{url}#region=10000")
        browser.until_text("#region", "the end of all keys")
        self.assertIn("Size\nnot known", browser.text("#region"))
        self.assertFalse(browser.find("#later").is_enabled())
        self.check_highlight()
        self.assertEqual(browser.errors(), [])

    def check_highlight(self):
        """By keyboard, so the button has to keep the focus although the legend is rendered again."""
        def picture():
            return self.browser.driver.execute_script("return document.getElementById('map').toDataURL()")

        before = picture()
        self.browser.find("#legend [data-store='3']").send_keys(Keys.ENTER)
        self.browser.find("#legend [data-store='3'][aria-pressed=true]")
        self.assertNotEqual(picture(), before)
        self.browser.screenshots("cluster-large-zoomed")
        self.browser.press(Keys.ENTER)
        self.browser.find("#legend [data-store='3'][aria-pressed=false]")


class Secured(PageCase):
    def secure(self, settings):
        """One store with mutual TLS. `settings` continues its [tls] table."""
        self.certs = self.folder / "certs"
        for words in (["ca"], ["user", "root"], ["store", "--id", 1, "--host", "127.0.0.1"]):
            must([ORRERY, "cert", *words, "--dir", self.certs], "orrery cert")
        settings = f"""[placement]\nreplicas = 1\n[cluster_tls]\ndirectory = "{self.certs}"
[tls]\ncertificate = "{self.certs}/store-1.pem"\nkey = "{self.certs}/store-1.key"\nstatus = true\n{settings}"""
        # With TiKV's addresses, access control would demand a certificate of the browser.
        self.cluster = self.define(1, settings, services=["redis_address", "status_address"]).found()
        self.address = f"127.0.0.1:{self.cluster.status_port(1)}"

    def get(self, path, user=None):
        context = ssl.create_default_context(cafile=self.certs / "ca.pem")
        if user:
            context.load_cert_chain(self.certs / f"user-{user}.pem", self.certs / f"user-{user}.key")
        response, body = fetch(http.client.HTTPSConnection(self.address, context=context, timeout=60), path)
        return response.status, body

    def trust_in_the_store(self):
        """Chromium's flag for accepting this one key."""
        pem = must(["openssl", "x509", "-in", self.certs / "store-1.pem", "-pubkey", "-noout"], "openssl")
        digest = hashlib.sha256(base64.b64decode("".join(pem.strip().splitlines()[1:-1]))).digest()
        return "--ignore-certificate-errors-spki-list=" + base64.b64encode(digest).decode()

    def test_only_administrators_see_data_and_only_while_they_are(self):
        self.secure("[auth]\nrequired = true\n")
        (self.folder / "password").write_text("secret\n")
        for line in ("role create admins", "role grant admins admin --keyspace *", "region split --key private",
                     f"user create ops --role admins --password-file {self.folder}/password"):
            self.orrery("ctl", *line.split())
        self.assertEqual([self.get(path)[0] for path in ("/ui", *DATA_PATHS)], [401] * (1 + len(DATA_PATHS)))
        self.open(f"https://ops:secret@{self.address}/ui#region=2", [self.trust_in_the_store()])
        self.browser.until_text("#region", "private")
        self.assertEqual(self.browser.errors(), [])
        self.orrery("ctl", "user", "revoke", "ops", "admins")
        self.browser.until_text("#freshness", "Access denied")
        self.assertNotIn("private", self.browser.text("body"))
        self.browser.driver.refresh()
        self.browser.until_text("#problems", "access denied: user ops")
        self.assertNotIn("private", self.browser.driver.page_source)
        self.browser.screenshots("cluster-denied")

    def test_mutual_tls_alone_keeps_keys_from_clients_without_a_certificate(self):
        self.secure("")
        self.assertEqual(self.get("/status")[0], 200)
        for path in DATA_PATHS:
            status, body = self.get(path)
            self.assertEqual((status, "tls.ca" in body), (403, True), path)
        self.cluster.stop(1, kill=False)
        self.cluster.config.write_text(self.cluster.config.read_text() + f'ca = "{self.certs}/ca.pem"\n')
        self.cluster.start(1)
        self.orrery("kv", "put", "serves", "again")
        self.assertEqual([self.get(path, "root")[0] for path in DATA_PATHS], [200] * len(DATA_PATHS))


class Dev(ClusterCase):
    def test_dev_prints_the_address(self):
        with DevCluster(self.folder, stores=1, orrery=ORRERY) as dev:
            address = f"127.0.0.1:{dev.status_port(1)}"
            self.assertIn(f"cluster page: http://{address}/ui", dev.lines)
            _, body = fetch(http.client.HTTPConnection(address, timeout=60), "/ui/cluster")
            self.assertEqual([store["id"] for store in json.loads(body)["survey"]["stores"]], ["1"])


if __name__ == "__main__":
    main(overlap=True)
