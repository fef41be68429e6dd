"""A part of ci/bench: what values of 64 KiB cost the disk, with their keys and apart from them."""

import json
import shutil

from common import BUILD, build, fresh_folder, must, program, say, section, table, write_result
from measuring import in_turns

FOLDER = BUILD / "bench" / "values"

VALUE_BYTES = 64 << 10
LIVE_KEYS = 4000
PUT_BYTES = 2 << 30
# How values are kept, by EngineOptions::large_value_bytes.
KEPT = {"apart": 32 << 10, "with their keys": 0}


def measure(kept):
    output = must([program("orrery_value_bench"), fresh_folder(FOLDER), KEPT[kept], VALUE_BYTES, LIVE_KEYS, PUT_BYTES],
                  f"orrery_value_bench, values {kept}", timeout=1800)
    shutil.rmtree(FOLDER, ignore_errors=True)
    result = json.loads(output.strip().splitlines()[-1])
    return {"written_per_put": result["written_per_put"], "held_per_live": result["held_bytes"] / (LIVE_KEYS * VALUE_BYTES)}


def values(arguments):
    """In turns: the order changes from round to round."""
    section("building")
    build("release", "orrery_value_bench")
    rounds, medians = in_turns(arguments.rounds, KEPT, measure)
    section(f"values of {VALUE_BYTES >> 10} KiB: {PUT_BYTES >> 20} MiB put over {LIVE_KEYS * VALUE_BYTES >> 20} MiB, as a store does it")
    say(table(["values lie", "bytes written per byte put", "bytes held per live byte"],
              [[kept, *(f"{value:.2f}" for value in row.values())] for kept, row in medians.items()]))
    write_result("values", {"command": f"ci/bench values --rounds {arguments.rounds}", "value_bytes": VALUE_BYTES,
                            "live_keys": LIVE_KEYS, "put_bytes": PUT_BYTES, "medians": medians, "rounds": rounds})
