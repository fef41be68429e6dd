"""How today's programs name their release."""
from case import BUILD, VERSION, Case, main
from fixtures import Site


class Version(Case):
    def test_version(self):
        for program in ("orrery", "orrery-sim"):
            line = Site(BUILD, BUILD / program, BUILD).run("--version").output
            self.assertRegex(line, rf"^{program} {VERSION} \(commit ([0-9a-f]{{12}}(-dirty)?|unknown), data format 1\)$")


if __name__ == "__main__":
    main()
