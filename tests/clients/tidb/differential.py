"""Asks TiDB on Orrery and TiDB on its own storage the same queries: differential.py ORRERY TIDB_SERVER [--seed N] [--nested N]

TIDB_SERVER is the program of docs/use/sql.md, which no package has, so CI does not run this. It needs Debian's python3-pymysql.
Every function that TiDB pushes down gets every column as its argument; --nested adds so many random compositions. Exit code 1
if an answer differs without an error or a warning, or if Orrery fails without naming what it does not support.
"""

import argparse
import collections
import contextlib
import itertools
import math
import pathlib
import random
import subprocess
import sys
import tempfile

import pymysql

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "ci" / "tools"))
from clusters import DevCluster
from common import free_ports, must, start, stop, wait_for

TEXTS = ["''", "'a'", "'Ab '", "' ab'", "'a%'", "'%b_'", r"'a\\b'", "'12'", "'-0.3x'", "'漢字a'", "'%Y %U %u %V %v %X %x %j'"]
DATES = [f"'{one}'" for one in ("2021-01-03 00:07:00", "2019-12-31 13:59:59", "2020-02-29 12:00:00", "2024-12-30 23:00:01")]
COLUMNS = {
    "i bigint": [0, 1, -1, 2, 63, 64, -7, 2**63 - 1, -2**63], "small int": [0, 1, -1, 2, 3, 5, 100],
    "u bigint unsigned": [0, 1, 7, 2**63, 2**64 - 1], "y year": [1901, 2020, 2155],
    "r double": [0, 0.3, -0.5, 1, 2.5, -1.5, 8, 1000, 1e18, 1e300], "f float": [0, 0.25, -2.5, 100],
    "d decimal(10,3)": [0, 0.3, -0.5, 1, 2.5, -1.001, 1234567.999], "wide decimal(40,5)": [0, -0.5, "1" * 30 + ".5", 7],
    "s varchar(40)": TEXTS, "c char(40)": TEXTS, "b varbinary(60)": TEXTS, "day date": [one[:11] + "'" for one in DATES],
    "dt datetime(3)": DATES, "ts timestamp null": DATES, "t time": ["'00:00:00'", "'-838:59:59'", "'12:30:01'"],
    "e enum('x','y')": ["'x'", "'y'"], "bits bit(8)": [0, 5, 255], "j json": ["'1'", "'[1, 2]'", """'{"a": "b"}'""", "'null'"],
}
NAMES = [column.split()[0] for column in COLUMNS]
CONSTANTS = ["null", "0", "-7", "2", "0.5", "2e0", "'a'", "'%a%'", "'_b%'"]
FUNCTIONS = ("abs ceil floor round sqrt sign ln log2 log10 exp sin asin cos acos tan atan cot radians degrees crc32 length "
             "bit_length ascii reverse ltrim rtrim json_type json_length")
UNARY = [*(f"{name}({{}})" for name in FUNCTIONS.split()), "{}", "(not {})", "(~{})", "({} is null)", "({} is true)",
         "({} is false)", "date_format({}, '%a %b %c %D %e %f %H %h %I %i %k %l %M %p %r %S %T %W %w %y %% %z')",
         "json_extract({}, '$.a')"]
BINARY = [*(f"({{}} {operator} {{}})" for operator in "= <=> < + - * / & | ^ << >> and or xor like".split()),
          *(f"{name}({{}}, {{}})" for name in "ifnull coalesce concat left locate log atan2 date_format".split()),
          "if(small > 1, {}, {})", "(case when small > 1 then {} when small < 0 then {} end)", "locate({}, {}, small)",
          "({} in ({}, 1))"]
ROWS = 40


@contextlib.contextmanager
def tidb(program, folder, store, path):
    """A cursor at a new TiDB server."""
    port = free_ports(2)
    settings = folder / "tidb.toml"
    settings.write_text("[tikv-client]\nenable-chunk-rpc = false\n")
    words = [program, "-store", store, "-path", path, "-P", port, "-status", port + 1, "-host", "127.0.0.1",
             "-status-host", "127.0.0.1", "-config", settings, "-L", "error", "-log-slow-query", folder / f"{store}.slow"]
    with open(folder / f"{store}.log", "w") as log:
        process = start(words, stdout=log, stderr=subprocess.STDOUT)
    connections = []

    def connect():
        with contextlib.suppress(pymysql.err.OperationalError):
            connections.append(pymysql.connect(host="127.0.0.1", port=port, user="root", database="test", autocommit=True,
                                               conv={}, use_unicode=False, init_command="set time_zone = '+02:00'"))
        return connections

    try:
        wait_for("TiDB", 120, connect)
        yield connections[0].cursor()
    finally:
        stop(process)


def table_statements(draw):
    rows = [", ".join([str(row), *(str(draw.choice([*values, "null"])) for values in COLUMNS.values())]) for row in range(ROWS)]
    return [f"create table x (id int primary key, {', '.join(COLUMNS)})", f"insert into x values ({'), ('.join(rows)})"]


def expressions(draw, nested):
    yield from (form.format(name) for form in UNARY for name in NAMES)
    for form, name in itertools.product(BINARY, NAMES):
        yield from (form.format(name, other) for other in (name, draw.choice(NAMES), draw.choice(CONSTANTS)))

    def compose(depth):
        if depth == 0:
            return draw.choice(NAMES + CONSTANTS[:4])
        return draw.choice(UNARY + BINARY).format(compose(depth - 1), compose(draw.randrange(depth)))

    yield from (compose(draw.choice([2, 3])) for _ in range(nested))


def queries(draw, nested):
    """An aggregate makes the stores return the value of an expression, and a condition only its truth."""
    for expression in expressions(draw, nested):
        rows = "id >= 0" if draw.random() < 0.5 else f"id = {draw.randrange(ROWS)} or id < 4"  # Few rows meet fewer errors.
        yield f"select /*+ agg_to_cop() */ id, max({expression}) from x where {rows} group by id"
        yield f"select id from x where {expression}"
    for function, name in itertools.product("bit_and bit_or bit_xor sum min".split(), NAMES):
        if (function, name) != ("sum", "y"):  # Its own storage returns the bits of an integer as a double, such as 1.3e-310.
            yield f"select /*+ agg_to_cop() */ small, {function}({name}) from x group by small"


def ask(cursor, query):
    """The rows in order, or the error; and the warnings."""
    try:
        cursor.execute(query)
        rows = sorted(cursor.fetchall(), key=repr)
        cursor.execute("show warnings")
        return rows, {row[2] for row in cursor.fetchall()}
    except pymysql.err.MySQLError as error:
        cursor.connection.ping(reconnect=True)
        return str(error), set()


def nearly_equal(ours, theirs):
    """But for the last digits of doubles."""
    def close(one, other):
        with contextlib.suppress(ValueError, TypeError):
            return one == other or (b"." in one + other and math.isclose(float(one), float(other), rel_tol=1e-13))
        return False

    return len(ours) == len(theirs) and all(map(close, itertools.chain(*ours), itertools.chain(*theirs), strict=True))


def verdict(ours, theirs):
    (rows, warnings), (expected, _) = ours, theirs
    if isinstance(expected, str):
        return "both fail" if isinstance(rows, str) else "only its own storage fails"
    if isinstance(rows, str):
        return "refused by name" if "is not supported" in rows else "out of range" if "out of range" in rows else "FAILED"
    if rows == expected or nearly_equal(rows, expected):
        return "equal" if rows == expected else "equal but for the last digits"
    return "differs with a warning" if any(b"as in MySQL" in one for one in warnings) else "DIFFERS"


def only_in(one, other):
    """An error, or some of the rows that `other` lacks."""
    return one if isinstance(one, str) else [row for row in one if isinstance(other, str) or row not in other][:3]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("orrery", type=pathlib.Path)
    parser.add_argument("tidb", type=pathlib.Path)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--nested", type=int, default=500)
    parser.add_argument("--show", default="FAILED,DIFFERS", help="the verdicts whose queries are printed")
    arguments = parser.parse_args()
    draw = random.Random(arguments.seed)
    counts = collections.Counter()
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="orrery_tidb_")))
        (folder / "cluster").mkdir()
        cluster = stack.enter_context(DevCluster(folder / "cluster", orrery=arguments.orrery.resolve(), tikv=True))
        cursors = [stack.enter_context(tidb(arguments.tidb, folder, store, path))
                   for store, path in (("tikv", cluster.pd_for("transactional")), ("mocktikv", folder / "own"))]
        blacklist = must([arguments.orrery, "sql-blacklist"], "orrery sql-blacklist").splitlines()
        for statement, cursor in itertools.product([*blacklist, *table_statements(draw)], cursors):
            cursor.execute(statement)
        for query in queries(draw, arguments.nested):
            ours, theirs = (ask(cursor, query) for cursor in cursors)
            outcome = verdict(ours, theirs)
            counts[outcome] += 1
            if outcome in arguments.show.split(","):
                print(f"{outcome}: {query}\n  Orrery: {only_in(ours[0], theirs[0])}\n  own:    {only_in(theirs[0], ours[0])}")
    print(f"{counts.total()} queries: " + ", ".join(f"{count} {outcome}" for outcome, count in counts.most_common()))
    return int(counts["FAILED"] + counts["DIFFERS"] > 0)


if __name__ == "__main__":
    sys.exit(main())
