unit_modules = ['bind_sources', 'builds', 'dockerfile', 'dockerignore', 'flat', 'replay', 'service_keys', 'toml', 'traefik', 'translate']
