// Linked into the native program, around a function of the .NET runtime.
//
// Before a garbage collection, the runtime signals each running thread, again and again until it has stopped. These
// signals queue up. A thread that gets little CPU time can handle them more slowly than they arrive, and then never
// reaches a point where it can stop. That freezes the whole process for as long as the machine is busy
// (dotnet/runtime#121623). So a thread gets its next signal only after it has handled the last.

_Bool is_signal_pending(void *thread) __asm__("_ZN6Thread19IsActivationPendingEv");
void send_signal(void *thread) __asm__("__real__Z9PalHijackP6Thread");
void send_signal_once(void *thread) __asm__("__wrap__Z9PalHijackP6Thread");

void send_signal_once(void *thread)
{
    if (!is_signal_pending(thread))
        send_signal(thread);
}
