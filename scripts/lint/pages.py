#!/usr/bin/python3
"""scripts/lint/pages.py: the scripts of the dashboard and the manual keep to their types (tsc --checkJs), and eslint finds nothing in them.

Each runs where Debian's package of it is installed: node-typescript, eslint.
"""
import glob
import json
import os
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import layers  # noqa: E402

DIRECTORIES = ("src/api/ui/pages", "deploy/site/theme")
TYPES = {
    "allowJs": True, "checkJs": True, "noEmit": True, "strict": True, "noUnusedLocals": True, "target": "es2022", "module": "es2022",
    "moduleResolution": "node", "lib": ["es2022", "dom", "dom.iterable"], "types": [],
}
MARKUP = ("innerHTML", "outerHTML", "insertAdjacentHTML", "write", "createContextualFragment")
RULES = {
    "root": True,
    "extends": "eslint:recommended",
    "env": {"browser": True, "es6": True},
    "globals": {"globalThis": "readonly"},
    "parserOptions": {"ecmaVersion": 2020, "sourceType": "module"},
    "rules": {
        "eqeqeq": "error", "no-eval": "error", "no-implied-eval": "error", "no-var": "error", "prefer-const": "error", "no-shadow": "error",
        "no-control-regex": "off", "require-atomic-updates": "off",
        "no-restricted-properties": ["error", *({"property": name, "message": "Text stays text: view.js."} for name in MARKUP)],
    },
}


def run(root: str, command: list[str]) -> list[str]:
    # Node.js from elsewhere does not look where Debian's packages are.
    env = {**os.environ, "NODE_PATH": "/usr/share/nodejs:/usr/lib/nodejs"}
    done = subprocess.run(command, cwd=root, capture_output=True, text=True, env=env, check=False)
    lines = [line.replace(root + "/", "") for line in (done.stdout + done.stderr).splitlines() if line.strip()]
    return lines or ([f"{command[0]}: exit status {done.returncode}"] if done.returncode else [])


def check(root: str) -> list[str]:
    """What those of the two programs say that are there."""
    scripts = sorted(path for directory in DIRECTORIES for path in glob.glob(os.path.join(root, directory, "*.js")))
    problems = []
    with tempfile.TemporaryDirectory() as folder:
        def written(name: str, content: object) -> str:
            path = os.path.join(folder, name)
            with open(path, "w", encoding="utf-8") as file:
                json.dump(content, file)
            return path
        if shutil.which("tsc"):
            problems += run(root, ["tsc", "-p", written("tsconfig.json", {"compilerOptions": TYPES, "files": scripts})])
        if shutil.which("eslint"):
            problems += run(root, ["eslint", "-f", "unix", "--no-eslintrc", "-c", written("rules.json", RULES), *scripts])
    return problems


def main() -> None:
    missing = [package for package, program in (("node-typescript", "tsc"), ("eslint", "eslint")) if not shutil.which(program)]
    problems = check(layers.ROOT)
    if missing and not problems:
        print(f"skipped: no {' and no '.join(missing)} here (Debian has them)")
        sys.exit(layers.SKIPPED)
    layers.finish(problems, "Types are in JSDoc comments.")


if __name__ == "__main__":
    main()
