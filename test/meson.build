# Unit tests: the files test/unit/FOLDER/test_MODULE.c are linked into one program, which `build/test/unit-FOLDER MODULE`
# runs, in the suites `unit` and FOLDER. The target test/test-FOLDER-MODULE builds a single one, on request.
# A folder's meson.build only fills in variables:
#     unit_modules = ['ulid', 'hlc']     one per test_MODULE.c; 'PART/MODULE' for PART/test_MODULE.c
#     unit_deps = [...]                  beyond kith_FOLDER_dep and cmocka; optional
#     unit_sources = files(...)          helpers linked into each of them; optional
#     unit_alone = ['confine']           modules that replace a function of libc, and so share no program; optional
#     unit_wraps = {'rank': ['hash64']}  functions of other folders whose calls a test counts (__wrap_hash64); optional
# cmocka's results are read from exit codes: meson 1.0.1 counts its TAP skips as failures.
test_inc = include_directories('support')
test_args = system_args + ['-DKITH_SOURCE_ROOT="@0@"'.format(meson.project_source_root())]
test_env = environment()
test_env.set('ASAN_OPTIONS', 'detect_leaks=1:abort_on_error=0')
test_env.set('UBSAN_OPTIONS', 'print_stacktrace=1:halt_on_error=1')
# The time of a test is spent in the code under test, so optimizing its own source only delays it.
unit_args = get_option('b_sanitize') == 'none' ? [] : ['-O0']

foreach folder : folders + ['cmd']
    if fs.exists('unit' / folder / 'meson.build')
        group = folder.split('/')[0]
        label = (group in groups ? folder.replace(group + '/', '') : folder).replace('/', '-')
        unit_modules = []
        unit_deps = []
        unit_sources = []
        unit_alone = []
        unit_wraps = {}
        subdir('unit' / folder)
        folder_dep = get_variable('kith_' + label.underscorify() + '_dep', kith_base_dep)
        # Compiled once for all of them.
        helpers = []
        if unit_sources.length() > 0
            helpers += static_library(
                'test-' + label,
                unit_sources,
                include_directories: [kith_inc, test_inc],
                implicit_include_directories: false,
                c_args: test_args,
                dependencies: [folder_dep, kith_base_dep, cmocka] + unit_deps,
                build_by_default: not fuzz,
            )
        endif
        deps = [folder_dep, kith_base_dep, cmocka] + unit_deps
        if label == 'control'
            # As kith-sim-planted, for the invariants of releases and of synchronous replication.
            foreach subject, directory : {'release': 'stacks', 'sync': 'storage'}
                executable(
                    subject + '-seeds-planted',
                    'unit/core/control/@0@/test_@1@_seeds.c'.format(directory, subject),
                    planted,
                    link_with: helpers,
                    include_directories: [kith_inc, test_inc, include_directories('unit' / folder)],
                    implicit_include_directories: false,
                    c_args: test_args + '-DKITH_PLANT',
                    dependencies: deps,
                    build_by_default: false,
                )
            endforeach
        endif
        together = []
        objects = []
        foreach path : unit_modules
            module = fs.name(path)
            name = '@0@-@1@'.format(label, module)
            source = files('unit' / folder / fs.parent(path) / 'test_@0@.c'.format(module))
            alone = module in unit_alone or module in unit_wraps
            c_args = alone ? [] : ['-Dmain=unit_' + module, '-Wno-missing-prototypes']
            link_args = alone ? [] : ['-Wl,--defsym=main=unit_' + module]
            foreach wrapped : unit_wraps.get(module, [])
                link_args += '-Wl,--wrap=' + wrapped
            endforeach
            exe = executable(
                'test-' + name,
                source,
                link_with: helpers,
                include_directories: [kith_inc, test_inc, include_directories('unit' / folder)],
                implicit_include_directories: false,
                c_args: test_args + unit_args + c_args,
                link_args: link_args + fast_linker,
                dependencies: deps,
                build_by_default: alone and not fuzz,
            )
            if alone
                test(name, exe, suite: ['unit', label], env: test_env, timeout: 120)
            else
                together += module
                objects += exe.extract_objects(source)
            endif
        endforeach
        if together.length() > 0
            exe = executable(
                'unit-' + label,
                'support/unit_main.c',
                objects: objects,
                link_with: helpers,
                include_directories: [kith_inc, test_inc],
                implicit_include_directories: false,
                c_args: test_args + ['-DUNIT_MODULES=UNIT(@0@)'.format(') UNIT('.join(together))],
                link_args: fast_linker,
                dependencies: deps,
                build_by_default: not fuzz,
            )
            foreach module : together
                test('@0@-@1@'.format(label, module), exe, args: module, suite: ['unit', label], env: test_env, timeout: 120)
            endforeach
        endif
    endif
endforeach

test('harness', find_program('/usr/bin/python3'), args: files('support/test_harness.py'), suite: 'unit')
test('version', find_program('/usr/bin/python3'), args: files('support/test_version.py'), suite: 'unit')
test('configure', find_program('/usr/bin/python3'), args: files('support/test_configure.py'), suite: 'unit')
test('long_release', find_program('/usr/bin/python3'), args: files('support/test_release.py'), suite: 'unit', timeout: 600)
test('operator', find_program('/usr/bin/python3'), args: files('operator/test_logic.py'), suite: 'unit')
test('bench-page', find_program('/usr/bin/python3'), args: files('support/test_bench_page.py'), suite: 'unit')

# Fuzz targets: test/fuzz/meson.build fills in `fuzz_targets`: {'NAME': [deps]} for fuzz_NAME.c.
fuzz_targets = {}
if fs.exists('fuzz/meson.build')
    subdir('fuzz')
endif
if fuzz
    fuzz_exes = []
    foreach name, deps : fuzz_targets
        fuzz_exes += executable(
            'fuzz-' + name,
            'fuzz/fuzz_@0@.c'.format(name),
            include_directories: [kith_inc, test_inc],
            implicit_include_directories: false,
            c_args: test_args,
            link_args: '-fsanitize=fuzzer',
            dependencies: deps,
        )
    endforeach
    alias_target('fuzz', fuzz_exes)
else
    replay_exes = []
    foreach name, deps : fuzz_targets
        replay_exes += executable(
            'replay-' + name,
            ['fuzz/fuzz_@0@.c'.format(name), 'fuzz/replay.c'],
            include_directories: [kith_inc, test_inc],
            implicit_include_directories: false,
            c_args: test_args,
            dependencies: deps,
            build_by_default: false,
        )
    endforeach
    alias_target('replays', replay_exes)
endif

subdir('bench')

cluster_helpers = []

# The example of deploy/examples/lookup, against the shared library as an application would be.
cluster_helpers += executable(
    'example-lookup',
    '../deploy/examples/lookup/lookup.c',
    implicit_include_directories: false,
    dependencies: libkith_dep,
    build_by_default: not fuzz,
)

# The load of test/cluster/test_crash.py.
cluster_helpers += executable(
    'register-load',
    ['cluster/register_load.c', 'bench/bench_dealer.c'],
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [kith_wire_dep, kith_base_dep, threads],
    build_by_default: not fuzz,
)

# What hosts show each other, for test/cluster/network/test_mesh_tls.py.
cluster_helpers += executable(
    'mesh-papers',
    'cluster/network/mesh_papers.c',
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [kith_mesh_dep, kith_pki_dep, kith_auth_dep, kith_audit_dep, kith_base_dep],
    build_by_default: not fuzz,
)

# The configurations of containers, for test/cluster/test_generated_configs.py.
cluster_helpers += executable(
    'config-writer',
    'cluster/config_writer.c',
    link_args: fast_linker,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [kith_control_dep, kith_spec_dep, kith_runtime_dep, kith_network_dep, kith_os_dep, kith_base_dep, jansson],
    build_by_default: not fuzz,
)

# Of test/cluster/test_power_loss.py: the store under a writer, and what writes down its system calls.
cluster_helpers += executable(
    'power-writer',
    'cluster/power_writer.c',
    link_args: fast_linker,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    dependencies: [kith_daemon_dep, kith_store_dep, kith_base_dep],
    build_by_default: not fuzz,
)
cluster_helpers += shared_module(
    'record-writes',
    'cluster/record_writes.c',
    implicit_include_directories: false,
    dependencies: threads,
    name_prefix: '',
    override_options: ['b_sanitize=none', 'b_coverage=false', 'b_lundef=true'],
    build_by_default: not fuzz,
)

# Of test/cluster/test_still_disk.py.
cluster_helpers += shared_module(
    'hold-syncs',
    'cluster/hold_syncs.c',
    implicit_include_directories: false,
    name_prefix: '',
    override_options: ['b_sanitize=none', 'b_coverage=false', 'b_lundef=true'],
    build_by_default: not fuzz,
)

# It runs in containers whose images have no libraries.
cluster_helpers += executable(
    'container-probe',
    'cluster/container_probe.c',
    c_args: '-D_GNU_SOURCE',
    link_args: '-static-pie',
    implicit_include_directories: false,
    override_options: kith_init_options,
    build_by_default: not fuzz,
)

# Of test/cluster/test_healing.py.
cluster_helpers += shared_module(
    'false-clock',
    'cluster/false_clock.c',
    implicit_include_directories: false,
    name_prefix: '',
    override_options: ['b_sanitize=none', 'b_coverage=false', 'b_lundef=true'],
    build_by_default: not fuzz,
)

# For test/cluster/data/test_data_moves.py: a kithd that copies data directories on request.
cluster_helpers += executable(
    'kithd-moving',
    ['cluster/data/ask_moves.c', programs['kithd']['sources']],
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: test_args,
    link_args: ['-Wl,--wrap=peer_step', fast_linker],
    dependencies: programs['kithd']['deps'],
    build_by_default: not fuzz,
)

# Of test/cluster/add_ons/test_profile.py.
cluster_helpers += executable(
    'hot-program',
    'cluster/add_ons/hot_program.c',
    c_args: system_args + '-fomit-frame-pointer',
    implicit_include_directories: false,
    dependencies: threads,
    override_options: ['b_sanitize=none', 'b_coverage=false'],
    build_by_default: not fuzz,
)

# A service and a caller that notices when it is away.
cluster_helpers += executable(
    'service-caller',
    'cluster/add_ons/call_service.c',
    c_args: system_args,
    implicit_include_directories: false,
    dependencies: [libkith_dep],
    build_by_default: not fuzz,
)

# The application of test/cluster/test_lookup.py.
cluster_helpers += executable(
    'lookup-reader',
    'cluster/lookup_reader.c',
    implicit_include_directories: false,
    dependencies: [libkith_dep, threads],
    build_by_default: not fuzz,
)

alias_target('cluster-helpers', cluster_helpers)
