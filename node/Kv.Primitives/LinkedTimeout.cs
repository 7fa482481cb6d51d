namespace Kv.Primitives;

/// <summary>A linked token source whose <c>CancelAfter</c> uses the given clock. The sources that
/// <c>CreateLinkedTokenSource</c> returns always use the system's clock.</summary>
public sealed class LinkedTimeout : CancellationTokenSource
{
    private readonly CancellationTokenRegistration _link;

    public LinkedTimeout(TimeProvider time, CancellationToken cancellationToken)
        : base(Timeout.InfiniteTimeSpan, time) =>
        _link = cancellationToken.UnsafeRegister(static source => ((LinkedTimeout)source!).Cancel(), this);

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            _link.Dispose();
        base.Dispose(disposing);
    }
}
