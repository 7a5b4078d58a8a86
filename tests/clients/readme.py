"""Runs the examples of a README one after the other, in the folder where it is called.

readme.py README URL
"""

import re
import sys

readme, url = sys.argv[1:]
with open(readme, encoding="utf-8") as page:
    examples = re.findall(r"```python\n(.*?)```", page.read(), re.DOTALL)
assert examples, "it has no examples"
known = {}
for example in examples:
    exec(compile(example.replace("http://127.0.0.1:4500", url), example, "exec"), known)  # noqa: S102
