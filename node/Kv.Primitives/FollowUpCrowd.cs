namespace Kv;

/// <summary>Follow-ups that are too many for the thread that caused them, and go to the thread pool together. If each
/// went alone, a worker would wake for it and sleep again before the next one, and a hundred watch streams on one
/// connection would cause a hundred writes to its socket instead of one.</summary>
internal sealed class FollowUpCrowd(IFollowUp[] work) : IThreadPoolWorkItem
{
    /// <summary>The most that one worker takes. The rest is left to other workers, which can run at the same time.
    /// </summary>
    public const int ShareMax = 128;

    private int _next;

    public void HandOver() => ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);

    public void Execute()
    {
        ReadOnlySpan<IFollowUp> share = work.AsSpan(_next, Math.Min(ShareMax, work.Length - _next));
        _next += share.Length;
        if (_next < work.Length)
            HandOver();
        FollowUps.RunTogether(share);
    }
}
