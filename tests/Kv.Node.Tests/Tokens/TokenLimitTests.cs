using Kv.Server.Tokens;
using Kv.Testing;

namespace Kv.Node.Tests.Tokens;

public sealed class TokenLimitTests
{
    [Fact]
    public void Logins_beyond_the_limit_drop_unused_tokens_and_keep_one_that_is_in_use()
    {
        var time = new ManualTime();
        var tokens = new SimpleTokens(time, TimeSpan.FromHours(1), countMax: 50);
        tokens.Add("busy", "u");
        for (int login = 0; login < 500; login++)
        {
            time.Advance(TimeSpan.FromSeconds(1));
            tokens.Add($"{login}", "u");
            Assert.Equal("u", tokens.Find("busy"));
            Assert.InRange(tokens.Count, 2, 50);
        }

        Assert.Null(tokens.Find("0"));
        Assert.Equal("u", tokens.Find("499"));
    }
}
