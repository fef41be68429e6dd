"""How today's programs name their release."""
import os

from case import BUILD, VERSION, Case, main
from fixtures import Site

NOTE = ", unoptimized" if os.environ.get("ORRERY_OPTIMIZED") == "0" else ""


class Version(Case):
    def test_version(self):
        for program in ("orrery", "orrery-sim"):
            line = Site(BUILD, BUILD / program, BUILD).run("--version").output
            self.assertRegex(line, rf"^{program} {VERSION} \(commit ([0-9a-f]{{12}}(-dirty)?|unknown), data format 1{NOTE}\)$")


if __name__ == "__main__":
    main()
