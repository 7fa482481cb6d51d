using Kv.Node.Tests.Logging;
using Kv.Server.Tokens;
using Kv.Testing;

namespace Kv.Node.Tests.Tokens;

public sealed class TokenRefusalLogTests
{
    [Fact]
    public void Each_reason_is_logged_once_a_minute()
    {
        var (logger, time) = (new RecordingLogger(), new ManualTime());
        var log = new TokenRefusalLog(logger, time);
        TokenRefusal[] reasons = [.. Enum.GetValues<TokenRefusal>().Except([TokenRefusal.None])];

        for (int second = 0; second < 90; second++)
        {
            Array.ForEach(reasons, reason => log.Report(reason, "u", call: null));
            time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(reasons.Select(_ => 2), logger.Lines.CountBy(line => line).Select(each => each.Value));
    }
}
