#!/usr/bin/python3
"""scripts/machinegen.py: one line declares a field everywhere, and a mistake in a declaration fails the build."""
import pathlib
import subprocess
import sys
import tempfile
import unittest

GENERATOR = pathlib.Path(__file__).resolve().parents[4] / "scripts" / "machinegen.py"
HEAD = 'doc = "d"\n[union]\nname = "effect"\ncopied = true\nfields = []\n'


def generate(kinds):
    """The exit status, the error, and the generated header and source."""
    with tempfile.TemporaryDirectory() as name:
        root = pathlib.Path(name)
        (root / "machine").mkdir()
        (root / "service.toml").write_text('[[struct]]\nname = "pair"\n')
        (root / "machine" / "effects.toml").write_text(HEAD + kinds)
        done = subprocess.run([sys.executable, GENERATOR, "--out", root, root], capture_output=True, text=True, check=False)
        return done.returncode, done.stderr, *(path.read_text() for path in sorted(root.glob("machine_*"), reverse=True))


def kind(name, rest):
    return f'[[kind]]\nname = "{name}"\ndoc = "d"\n{rest}\n'


class Machinegen(unittest.TestCase):
    def test_a_field_is_in_the_struct_and_in_its_table(self):
        field = '{id=7, name="env", type="list:struct:pair", secret=true, doc="the environment"}'
        status, error, header, source = generate(kind("set_env", f"fields = [{field}]"))
        self.assertEqual((status, error), (0, ""))
        for text in ('#include "core/wire/gen/service.h"', "/* the environment */\n    const struct pair *env;\n    uint32_t env_n;",
                     "struct effect_set_env set_env;"):
            self.assertIn(text, header)
        for text in (".id = 7", ".secret = true", ".sub = &pair_struct", '[EFFECT_SET_ENV] = {"set-env", &effect_set_env_struct}'):
            self.assertIn(text, source)

    def test_mistakes_are_reported(self):
        one = '{id=1, name="a", type="u8"}'
        for kinds, expected in [
            (kind("x", f'fields = [{one}, {{id=1, name="b", type="u8"}}]'), "distinct ids"),
            (kind("x", 'fields = [{name="a", type="u8"}]'), "effect_x.a: id is missing"),
            (kind("x", 'fields = [{id=1, name="a", type="float"}]'), "unknown type"),
            (kind("x", 'fields = [{id=1, name="a", type="struct:absent"}]'), "unknown type absent"),
            (kind("x", 'fields = [{id=1, name="a", type="u8", secrte=true}]'), "unknown key 'secrte'"),
            (kind("x", 'fields = [{id=1, name="a", type="u8", length=4}]'), "needs traced=false"),
            (kind("x", f'fields = [{one}, {{name="b", type="str", traced=false}}]'), "would not be copied"),
            (kind("x", f'fields = [{one}]\nstruct = "pair"'), "exclude each other"),
            (kind("x", 'same_as = "y"'), "earlier kind"),
            (kind("x", "") * 2, "declared twice"),
        ]:
            with self.subTest(expected):
                status, error = generate(kinds)
                self.assertEqual(status, 1)
                self.assertIn(expected, error)


if __name__ == "__main__":
    unittest.main()
