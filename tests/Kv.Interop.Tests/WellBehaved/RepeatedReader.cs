using Google.Protobuf;

namespace Kv.Interop.Tests.WellBehaved;

/// <summary>Repeats one read of data that does not change.</summary>
public sealed class RepeatedReader<T>(SingleConnection connection, string method, IMessage request, Action<T> check)
    : WellBehavedClient(connection, TimeSpan.FromSeconds(2))
    where T : IMessage<T>, new()
{
    protected override async Task<bool> RoundAsync()
    {
        check(await CallAsync<T>(method, request));
        return true;
    }
}
