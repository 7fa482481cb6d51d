namespace Kv.Store;

/// <summary>A small thread-safe object pool. It creates objects when it is empty, and drops returned objects when it is
/// full.</summary>
internal sealed class ReplyPool<T>(Func<T> make)
    where T : class
{
    private const int IdleMax = 64;

    private readonly T?[] _idle = new T?[IdleMax];

    public T Rent()
    {
        for (int index = 0; index < IdleMax; index++)
        {
            if (_idle[index] is { } found && Interlocked.CompareExchange(ref _idle[index], null, found) == found)
                return found;
        }

        return make();
    }

    public void Return(T item)
    {
        for (int index = 0; index < IdleMax; index++)
        {
            if (_idle[index] is null && Interlocked.CompareExchange(ref _idle[index], item, null) is null)
                return;
        }
    }
}
