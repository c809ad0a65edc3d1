"""The schema of NIST's excerpts of the American Community Survey, from the survey's code book.

Sources: the data dictionary and the inconsistency checks of SDNist, https://github.com/usnistgov/SDNist. The industry
codes are those of the Census Bureau's 2017 classification.
"""

from collections.abc import Collection
from itertools import product
from typing import Any

from ....topology._support.values.mappings import only

_NUMBERED = {
    "SEX": (1, 2),
    "MSP": (1, 6),
    "HISP": (0, 4),
    "RAC1P": (1, 9),
    "NOC": (0, 19),
    "NPF": (2, 20),
    "HOUSING_TYPE": (1, 3),
    "OWN_RENT": (0, 2),
    "INDP_CAT": (0, 18),
    "EDU": (1, 12),
    "PINCP_DECILE": (0, 9),
    "DVET": (1, 6),
    "DREM": (1, 2),
    "DPHY": (1, 2),
    "DEYE": (1, 2),
    "DEAR": (1, 2),
}
"""The first and the last code of each categorical column."""

_WITH_N = ("MSP", "NOC", "NPF", "INDP", "INDP_CAT", "EDU", "PINCP_DECILE", "DVET", "DREM", "DPHY")
"""The categorical columns that also have the category `N`, "does not apply"."""

_NUMBERS: dict[str, dict[str, Any]] = {
    "AGEP": {"kind": "real", "bounds": [0, 99], "decimals": 0},
    "DENSITY": {"kind": "real", "bounds": [16.3, 52864.7], "decimals": 1},
    "PINCP": {"kind": "real", "bounds": [-9000, 1341000], "decimals": 0, "gaps": True},
    "POVPIP": {"kind": "real", "bounds": [0, 501], "decimals": 0, "gaps": True},
    "PWGTP": {"kind": "log", "bounds": [1, 9999], "decimals": 0},
    "WGTP": {"kind": "log", "bounds": [0, 9999], "decimals": 0},
}

WITH_GAPS = tuple(name for name, entry in _NUMBERS.items() if "gaps" in entry)
"""The numeric columns in which `N` is a missing value."""

_INDUSTRIES = (
    "170 180 190 270 280 290",
    "370 380 390 470 490",
    "570 580 590 670 680 690",
    "770",
    "1070 1080 1090 1170 1180 1190 1270 1280 1290 1370 1390 1470 1480 1490 1570 1590 1670 1691 1770 1790 1870 1880 "
    "1890 1990 2070 2090 2170 2180 2190 2270 2280 2290 2370 2380 2390 2470 2480 2490 2570 2590 2670 2680 2690 2770 "
    "2780 2790 2870 2880 2890 2970 2980 2990 3070 3080 3095 3170 3180 3291 3365 3370 3380 3390 3470 3490 3570 3580 "
    "3590 3670 3680 3690 3770 3780 3790 3875 3895 3960 3970 3980 3990",
    "4070 4080 4090 4170 4180 4195 4265 4270 4280 4290 4370 4380 4390 4470 4480 4490 4560 4570 4580 4585 4590",
    "4670 4680 4690 4770 4780 4795 4870 4880 4890 4971 4972 4980 4990 5070 5080 5090 5170 5180 5190 5275 5280 5295 "
    "5370 5381 5391 5470 5480 5490 5570 5580 5593 5670 5680 5690 5790",
    "6070 6080 6090 6170 6180 6190 6270 6280 6290 6370 6380 6390",
    "6470 6480 6490 6570 6590 6670 6672 6680 6690 6695 6770 6780",
    "6870 6880 6890 6970 6991 6992 7071 7072 7080 7181 7190",
    "7270 7280 7290 7370 7380 7390 7460 7470 7480 7490 7570 7580 7590 7670 7680 7690 7770 7780 7790",
    "7860 7870 7880 7890",
    "7970 7980 7990 8070 8080 8090 8170 8180 8191 8192 8270 8290",
    "8370 8380 8390 8470",
    "8561 8562 8563 8564 8570 8580 8590 8660 8670 8680 8690",
    "8770 8780 8790 8870 8891 8970 8980 8990 9070 9080 9090 9160 9170 9180 9190 9290",
    "9370 9380 9390 9470 9480 9490 9570 9590",
    "9670 9680 9690 9770 9780 9790 9870",
    "9920",
)
"""The codes of `INDP` in each category of `INDP_CAT`."""

_EQUIVALENT = (
    ("AGEP < 15", "MSP is N", "PINCP is missing", "PINCP_DECILE is N"),
    ("AGEP < 5", "DREM is N", "DPHY is N"),
    ("AGEP < 3", "EDU is N"),
    ("INDP is N", "INDP_CAT is N"),
    ("HOUSING_TYPE is not 1", "OWN_RENT is 0", "NOC is N", "WGTP is 0"),
)
"""Groups of tests that are true for the same people: children, small children, infants, people without an industry, and
people in group quarters. Every pair is declared, so that the rules hold for any choice of columns.
"""

_CHILD, _SMALL_CHILD, _INFANT, _, _GROUP_QUARTERS = _EQUIVALENT

_IMPLIED = (
    (_INFANT, _SMALL_CHILD),
    ((*_INFANT, *_SMALL_CHILD), (*_CHILD, "EDU < 5")),
    ((*_INFANT, *_SMALL_CHILD, *_CHILD), ("INDP is N", "INDP_CAT is N", "DVET is N", "EDU < 12")),
    (("AGEP < 16",), ("INDP is N", "INDP_CAT is N")),
    (_GROUP_QUARTERS, ("NPF is N",)),
)
"""Pairs of groups of tests. Each test of the first group implies each test of the second."""


def census_schema(names: Collection[str]) -> dict[str, Any]:
    """Returns the schema of those columns among `names` that the code book describes, with the rules between them.

    Categories are in the order in which `dataset_of` would infer them.
    """
    codes = {name: [str(code) for code in range(first, last + 1)] for name, (first, last) in _NUMBERED.items()}
    codes["INDP"] = " ".join(_INDUSTRIES).split()
    columns = dict(_NUMBERS)
    for name, words in codes.items():
        columns[name] = {"kind": "categorical", "categories": sorted([*words, "N"]) if name in _WITH_N else words}
    pairs: list[tuple[str, ...]] = [pair for group in _EQUIVALENT for pair in product(group, group)]
    pairs += [pair for groups in _IMPLIED for pair in product(*groups)]
    pairs += [(f"INDP_CAT is {k}", f"INDP in [{', '.join(some.split())}]") for k, some in enumerate(_INDUSTRIES)]
    rules = ["NOC < NPF"] if "NOC" in names and "NPF" in names else []
    for first, second in dict.fromkeys(pairs):
        a, b = first.split()[0], second.split()[0]
        if a != b and a in names and b in names:
            rules.append(f"if {first} then {second}")
    return {"columns": only(columns, names), "rules": rules}
