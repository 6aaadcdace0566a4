# Layer 2: dependency graphs. Sees src/lib/base only.
kith_graph = static_library(
    'kith_graph',
    files('cycles.c', 'graph.c', 'order.c', 'graph_query.c'),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: pure_args,
    dependencies: kith_base_dep,
)
kith_graph_dep = declare_dependency(
    link_with: kith_graph,
    include_directories: kith_inc,
    dependencies: kith_base_dep,
)
