# Kith's build. The layers of docs/architecture.md are built bottom up; a folder that has no meson.build yet
# is passed over, so that a new one needs no edit here (run `meson setup --reconfigure BUILD` once after adding it).
project(
    'kith',
    'c',
    version: '0.5.0',
    license: 'MIT',
    meson_version: '>= 1.0.0',
    default_options: [
        'c_std=c2x',                # C23, by the name that Debian 12's meson knows
        'buildtype=debugoptimized', # -O2 -g
        'b_ndebug=false',           # asserts stay in every build
        'warning_level=2',          # -Wall -Wextra
        'default_library=static',
    ],
)

cc = meson.get_compiler('c')
fs = import('fs')

oldest_compilers = {'gcc': '16', 'clang': '22'}
if get_option('programs') and cc.version().version_compare('<' + oldest_compilers.get(cc.get_id(), '0'))
    error('Kith needs GCC 16 or clang 22, and this is @0@ @1@: set CC, or use scripts/build'.format(cc.get_id(), cc.version()))
endif

add_project_arguments(
    cc.get_supported_arguments(
        '-Wconversion',
        '-Wshadow',
        '-Wstrict-prototypes',
        '-Wmissing-prototypes',
        '-Wvla',
        '-Wformat=2',
        '-fno-common',
        '-fno-omit-frame-pointer',
        '-fzero-init-padding-bits=all', # since GCC 15, `{0}` would otherwise clear only the first member of a union
    ),
    language: 'c',
)

# kithd runs as root and parses network input, and Debian's compilers enable none of these by default. Sanitizers make
# stricter checks of their own, and do not intercept the fortified functions.
if get_option('b_sanitize') == 'none'
    add_project_arguments(
        '-fstack-protector-strong',
        cc.get_supported_arguments('-fstack-clash-protection', '-fcf-protection', '-mbranch-protection=standard'),
        language: 'c',
    )
    if get_option('optimization') != '0'
        add_project_arguments('-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=2', language: 'c')
    endif
    add_project_link_arguments('-Wl,-z,relro', '-Wl,-z,now', '-Wl,-z,noexecstack', language: 'c')
endif

# Static libraries are compiled with -fPIC, for which gcc otherwise inlines no exported function, even in its own file.
if get_option('optimization') in ['2', '3']
    add_project_arguments(cc.get_supported_arguments('-fno-semantic-interposition'), language: 'c')
endif

# Without -O2's flow analysis these see faults that are none; the release build has them on.
if get_option('optimization') in ['0', 'g', '1']
    add_project_arguments(
        cc.get_supported_arguments('-Wno-maybe-uninitialized', '-Wno-format-truncation', '-Wno-format-overflow'),
        language: 'c',
    )
endif

# Sanitizers want lines and functions for their reports, not variables (which take a third of the compiler's time).
# What they find ends the program, which is a fifth less to compile; but for NULL with a length of 0, which only unit tests
# take for fatal.
if get_option('b_sanitize') != 'none'
    add_project_arguments('-g1', '-fno-sanitize-recover=all', '-fsanitize-recover=nonnull-attribute', language: 'c')
    if cc.get_id() == 'gcc' # less build time: rarer garbage collection, and without three passes that the checks make slow
        add_project_arguments('-pipe', '--param=ggc-min-heapsize=524288', language: 'c')
        add_project_arguments('-fno-forward-propagate', '-fno-cprop-registers', '-fno-dce', language: 'c')
    endif
    if get_option('fuzz') # clang counts NULL + 0 among these
        add_project_arguments('-fsanitize-recover=pointer-overflow', language: 'c')
    endif
endif

# Fuzz builds (clang, -Dfuzz=true) have the libraries under test instrumented too.
fuzz = get_option('fuzz')
if fuzz
    add_project_arguments('-fsanitize=fuzzer-no-link', language: 'c')
    add_project_link_arguments('-fsanitize=fuzzer-no-link', language: 'c')
endif

# Everything includes by "FOLDER/module.h"; the generated headers stand in the same place of the build folder.
# implicit_include_directories is off everywhere: src/lib/base/time.h would stand before the system's <time.h>.
include_roots = ['src']
if fs.exists('include')
    include_roots += 'include'
endif
kith_inc = include_directories(include_roots)
# Layers 1 to 4 and src/core/peer are pure and get by with ISO C.
pure_args = []
system_args = ['-D_GNU_SOURCE']

# libkith alone, for projects that have Kith as a subproject: it needs only libc.
if not get_option('programs')
    subdir('src/client/libkith')
    subdir_done()
endif

# Libraries. A folder names only those that the table of docs/architecture.md allows it;
# scripts/lint/includes.py holds the same table for the headers.
threads = dependency('threads')
msgpack = dependency('msgpack', static: true) # Debian 13 renamed the shared library, and one package is for 12 and 13
sodium = dependency('libsodium')
lmdb = dependency('lmdb')
fyaml = dependency('libfyaml')
libyaml = dependency('yaml-0.1')
jansson = dependency('jansson')
pcre2 = dependency('libpcre2-8')
zmq = dependency('libzmq')
czmq = dependency('libczmq')
curl = dependency('libcurl')
curl_header = curl.partial_dependency(compile_args: true, includes: true) # for what loads it on first use
zlib = dependency('zlib')
zstd = dependency('libzstd')
microhttpd = dependency('libmicrohttpd')
gnutls = dependency('gnutls')
wslay = meson.get_compiler('c').find_library('wslay', has_headers: 'wslay/wslay.h') # Debian's has no pkg-config file
md = dependency('libmd') # SHA-1, which WebSocket's handshake is by
ldns = dependency('ldns') # only for tests, which read DNS answers with it
libdw = dependency('libdw')
cmocka = dependency('cmocka')
foreach header : ['uthash.h', 'bsd/sys/tree.h']
    if not cc.has_header(header)
        error('no <@0@>: run scripts/setup'.format(header))
    endif
endforeach

# src/lib/base/version.h. The generated file is rewritten only when the version changes.
version_dep = declare_dependency(link_with: static_library(
    'version',
    vcs_tag(command: [meson.current_source_dir() / 'scripts/version'], input: 'src/lib/base/version.c.in', output: 'version.c'),
    include_directories: kith_inc,
    implicit_include_directories: false,
))

# A folder's meson.build makes static_library('kith_FOLDER') and declares kith_FOLDER_dep; src/lib/base shows how.
# The name omits the group: src/core/control is kith_control.
groups = ['lib', 'core', 'formats', 'daemon', 'workload', 'client', 'addons']
folders = [
    # layer 1
    'lib/base',
    # layer 2
    'core/wire', 'lib/graph', 'core/balance', 'metrics/store', 'lib/calendar', 'addons/bus/wire', 'lib/regex',
    # layer 3
    'core/pki', 'core/auth', 'core/audit', 'core/state', 'metrics/forecast',
    'addons/bus/rules', 'core/flags', 'lib/jsonschema', 'core/network',
    # layer 4
    'core/gossip', 'core/control', 'core/mesh', 'addons/bus/rpc', 'addons/earn',
    # layer 5
    'lib/os', 'daemon/store', 'formats/spec', 'formats/view', 'api/query', 'addons/bus/replicator', 'addons/bus/gateway',
    # layer 6
    'core/peer', 'workload/runtime', 'formats/compose', 'addons/bus/rule_file', 'api/oidc', 'metrics/analysis',
    # layer 7
    'daemon', 'sim', 'client/libkith', 'addons/profiler', 'client/remote',
    # layer 8
    'api/http', 'api/dns', 'client/connection', 'workload/runner',
    'workload/image', 'workload/storage', 'client/diagnose',
    # layer 9
    'api/consul', 'api/v1', 'api/ui', 'client/deploy', 'client/admin',
    # layer 10
    'client/docker', 'addons/bus', 'addons/earn/daemon',
]
foreach folder : folders
    if fs.exists('src' / folder / 'meson.build')
        subdir('src' / folder)
    endif
endforeach

# src/cmd/meson.build adds to `programs`: {'kithd': {'sources': files(...), 'deps': [...]}, ...}.
# They are made here, because meson puts an executable where it is declared, and theirs is the top of the build folder.
programs = {}
if fs.exists('src/cmd/meson.build')
    subdir('src/cmd')
endif
# Sanitizers add a pointer for each check. Relocating them is a fifth of a short run, and the tests make thousands.
program_link_args = get_option('b_sanitize') == 'none' ? [] : ['-no-pie']
# gold links sanitized code in little more than half the time. It warns about the symbols of clang's runtime.
fast_linker = get_option('b_sanitize') == 'none' or cc.get_id() != 'gcc' ? [] : cc.get_supported_link_arguments('-fuse-ld=gold')
installed = [] # scripts/package builds these, and nothing else
foreach name, parts : programs
    exe = executable(
        name,
        parts['sources'],
        include_directories: kith_inc,
        implicit_include_directories: false,
        c_args: system_args,
        link_args: 'options' in parts ? [] : program_link_args + fast_linker, # neither suits a static PIE such as kith-init
        dependencies: parts['deps'],
        override_options: parts.get('options', []),
        install: 'install' in parts,
        install_dir: parts.get('install', ''),
    )
    set_variable('exe_' + name.underscorify(), exe)
    if 'install' in parts
        installed += exe
    endif
endforeach

# For testing the simulator's checkers: it can break one promise at a time (src/lib/base/plant.h). What has a fault to plant
# is compiled once more, and stands before the archives, of which the linker then takes only the rest.
executable(
    'kith-sim-planted',
    programs['kith-sim']['sources'],
    planted,
    include_directories: kith_inc,
    implicit_include_directories: false,
    c_args: system_args + '-DKITH_PLANT',
    dependencies: programs['kith-sim']['deps'],
    build_by_default: false,
)

subdir('deploy')
subdir('test')
