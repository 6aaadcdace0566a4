# Layer 6: the machine. Pure; sees the layers below, but not the libraries of layer 5.
kith_peer = static_library(
    'kith_peer',
    files(
        'termination.c',
        'info.c',
        'outbox.c',
        'pacing.c',
        'peer.c',
        'store_watch.c',
        'stream_gate.c',
    ),
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: pure_args,
    dependencies: [kith_gossip_dep, kith_control_dep],
)
kith_peer_dep = declare_dependency(
    link_with: kith_peer,
    include_directories: kith_inc,
    dependencies: [kith_gossip_dep, kith_control_dep],
)
