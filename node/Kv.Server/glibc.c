// Linked into the native program, so that it runs with glibc 2.28 even if it was linked against a newer one.
//
// The linker binds each function to its newest version. These functions got a new version after 2.28, most of them
// only because they moved into libc. Every glibc keeps the earlier version, and the .NET runtime was compiled for it.
// ImageTests names any function that is missing here.

#if defined(__x86_64__)
#define JUMP "jmp "
#define VERSION(on_x64) "@GLIBC_" on_x64
#elif defined(__aarch64__)
#define JUMP "b "
#define VERSION(on_x64) "@GLIBC_2.17" // the first release for arm64
#endif

// Defines the function inside this program, as a jump to the earlier version.
#define USE_VERSION(name, on_x64) __asm__( \
    ".symver earlier_" #name ", " #name VERSION(on_x64) "\n" \
    ".pushsection .text." #name ", \"ax\"\n" \
    ".balign 4\n" \
    ".globl " #name "\n" \
    ".hidden " #name "\n" \
    ".type " #name ", %function\n" \
    #name ": " JUMP "earlier_" #name "\n" \
    ".popsection")

USE_VERSION(dladdr, "2.2.5");
USE_VERSION(dlclose, "2.2.5");
USE_VERSION(dlerror, "2.2.5");
USE_VERSION(dlopen, "2.2.5");
USE_VERSION(dlsym, "2.2.5");
USE_VERSION(exp, "2.2.5");
USE_VERSION(fmod, "2.2.5");
USE_VERSION(fmodf, "2.2.5");
USE_VERSION(log, "2.2.5");
USE_VERSION(log2, "2.2.5");
USE_VERSION(pow, "2.2.5");
USE_VERSION(pthread_attr_getstack, "2.2.5");
USE_VERSION(pthread_attr_setstacksize, "2.2.5");
USE_VERSION(pthread_condattr_setclock, "2.3.3");
USE_VERSION(pthread_create, "2.2.5");
USE_VERSION(pthread_getattr_np, "2.2.5");
USE_VERSION(pthread_key_create, "2.2.5");
USE_VERSION(pthread_kill, "2.2.5");
USE_VERSION(pthread_mutexattr_destroy, "2.2.5");
USE_VERSION(pthread_mutexattr_init, "2.2.5");
USE_VERSION(pthread_mutexattr_settype, "2.2.5");
USE_VERSION(pthread_once, "2.2.5");
USE_VERSION(pthread_rwlock_rdlock, "2.2.5");
USE_VERSION(pthread_rwlock_unlock, "2.2.5");
USE_VERSION(pthread_rwlock_wrlock, "2.2.5");
USE_VERSION(pthread_setname_np, "2.12");
USE_VERSION(pthread_setspecific, "2.2.5");
USE_VERSION(pthread_sigmask, "2.2.5");
USE_VERSION(shm_open, "2.2.5");
USE_VERSION(shm_unlink, "2.2.5");

typedef void constructor(int count, char **arguments, char **variables);
extern constructor *__init_array_start[], *__init_array_end[];

static void run_constructors(int count, char **arguments, char **variables)
{
    for (constructor **each = __init_array_start; each < __init_array_end; each++)
        (*each)(count, arguments, variables);
}

int earlier_start(void *main, int count, char **arguments, constructor *init, void *fini, void *unload, void *stack);
__asm__(".symver earlier_start, __libc_start_main" VERSION("2.2.5"));

// Before 2.34, glibc runs a program's constructors only through this argument, which newer startup code leaves null.
// A newer glibc calls it instead of its own loop, so the constructors run once in both cases.
__attribute__((visibility("hidden")))
int __libc_start_main(void *main, int count, char **arguments, constructor *init, void *fini, void *unload, void *stack)
{
    return earlier_start(main, count, arguments, init ? init : run_constructors, fini, unload, stack);
}
