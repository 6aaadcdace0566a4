# The manual as a site: scripts/site builds it. hooks.py takes the navigation from docs/README.md.
site_name: Kith manual
docs_dir: ../../docs
site_dir: ../../build/manual
strict: true
use_directory_urls: false # links must also work from a file:// address
hooks: [hooks.py]
plugins: [search]
theme:
  name: null
  custom_dir: theme
  static_templates: [search.html]
  search_index_only: true # MkDocs' own search script uses a worker and XMLHttpRequest, which fail at a file:// address
