"""Settings of Sphinx for "make docs". The site needs no server and no network, also to search.

docs/README.md gives the navigation. The build fails if a link is broken, or if that index lacks a page of docs.
"""

import re
from pathlib import Path

from pygments.lexers.special import TextLexer

project = html_title = "lockd"
extensions = ["myst_parser"]
root_doc = "docs/README"
exclude_patterns = [".*", "bin", "build", "clients/*/**", "dist", "local-cluster", "**/testdata"]
myst_heading_anchors = 3
suppress_warnings = ["misc.highlighting_failure"]
html_theme = "furo"
html_show_copyright = html_show_sphinx = False


def navigation(index):
    for heading, section in re.findall(r"^## (.*)((?:\n(?!## ).*)*)", index, re.M):
        pages = "".join(f"{title} <{page}>\n" for title, page in re.findall(r"\[([^]]+)\]\(([^)]+)\.md\)", section))
        yield f"\n```{{toctree}}\n:hidden:\n:caption: '{heading}'\n\n{pages}```\n"


def prepare(app, name, source):
    folder = Path(app.srcdir, name).parent
    # The site has no pages for directories.
    source[0] = re.sub(r"\[([^]]+)\]\(([\w./-]+)\)", lambda link: link[1] if (folder / link[2]).is_dir() else link[0], source[0])
    if name == root_doc:
        source[0] += "".join(navigation(source[0]))
    elif not name.startswith("docs/"):
        source[0] = "---\norphan: true\n---\n" + source[0]


def setup(app):
    app.connect("source-read", prepare)
    for language in "crontab", "haproxy", "hcl":
        app.add_lexer(language, TextLexer)
