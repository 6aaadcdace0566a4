# Layer 6: requests to OpenID Connect issuers, for kith and kithd.
kith_api_oidc_deps = [kith_base_dep, kith_os_dep, kith_pki_dep, kith_store_dep, kith_wire_dep, jansson, sodium]
kith_api_oidc = static_library(
    'kith_api_oidc',
    files('browser_login.c', 'fetch.c', 'issuer.c'),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args,
    dependencies: kith_api_oidc_deps,
)
kith_api_oidc_dep = declare_dependency(link_with: kith_api_oidc, include_directories: kith_inc, dependencies: kith_api_oidc_deps)
