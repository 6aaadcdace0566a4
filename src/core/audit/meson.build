# Lines and heads of the audit log.
kith_audit_sources = files(
    'audit_check.c',
    'audit_head.c',
    'audit_line.c',
    'audit_verifier.c',
)
kith_audit_deps = [
    kith_base_dep, kith_calendar_dep, kith_pki_dep, kith_wire_dep, sodium,
]
kith_audit = static_library(
    'kith_audit',
    kith_audit_sources,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: pure_args,
    dependencies: kith_audit_deps,
)
kith_audit_dep = declare_dependency(link_with: kith_audit, include_directories: kith_inc, dependencies: kith_audit_deps)
