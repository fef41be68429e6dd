"""The data and capsules of release 0.1.0 with today's build."""
from case import Case, main
from fixtures import REDIS_READS, redis


class Data(Case):
    def test_opens_whole(self):
        for name in ("clean", "killed"):
            site = self.unpack(f"00001bd-{name}")
            replies = (site.folder / "redis.txt").read_bytes()
            self.assert_refused(site, "migrate", 0, "^$")
            self.assert_serves(site, "123")
            self.assertEqual(redis(REDIS_READS), replies)
            site.client("exercise", "123")
            site.stop()
            site.start_redis()
            self.assertEqual(redis(REDIS_READS), replies)
            site.stop()
            self.assertEqual(site.client("embedded-dump", "embedded"), (site.folder / "embedded.txt").read_text())


class Conversion(Case):
    def test_converts_when_killed_at_every_step(self):
        def check(site):
            self.assert_whole(site, "123")
            self.assertEqual(redis(REDIS_READS), (site.folder / "redis.txt").read_bytes())

        for name in ("clean", "killed"):
            self.assert_converts(f"00001bd-{name}", lambda site: None, check)


class Capsules(Case):
    def test_failing_seeds_of_00001bd_pass(self):
        site = self.unpack("00001bd-capsules", "orrery-sim")
        capsules = sorted(site.folder.iterdir())
        self.assertEqual(len(capsules), 5)
        for capsule in capsules:
            done = site.run(f"replay {capsule.name}", None)
            self.assertEqual(done.exit_code, 16, done.output + done.errors)
            self.assertIn(": ok\n", done.output)


if __name__ == "__main__":
    main()
