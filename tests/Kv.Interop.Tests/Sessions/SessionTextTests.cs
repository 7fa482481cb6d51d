using Kv.Testing;

namespace Kv.Interop.Tests.Sessions;

[Quick]
public sealed class SessionTextTests
{
    private const string Short =
        """
        ┌─────────┬──────────┬────────────┬────────────┐
        │  HASH   │ REVISION │ TOTAL KEYS │ TOTAL SIZE │
        ├─────────┼──────────┼────────────┼────────────┤
        │ 1c9a59e │        4 │         11 │      20 kB │
        └─────────┴──────────┴────────────┴────────────┘
        """;

    private const string Long =
        """
        ┌──────────┬──────────┬────────────┬────────────┐
        │   HASH   │ REVISION │ TOTAL KEYS │ TOTAL SIZE │
        ├──────────┼──────────┼────────────┼────────────┤
        │ d1c9a59e │        4 │         11 │      33 kB │
        └──────────┴──────────┴────────────┴────────────┘
        """;

    [Fact]
    public void Normalization_ignores_a_leading_zero_in_a_hash()
    {
        Assert.Equal(SessionText.Plain(Long), SessionText.Plain(Short));
        Assert.Equal(SessionText.Plain(Long.Replace('─', '-')), SessionText.Plain(Short.Replace('─', '-')));
    }

    [Fact]
    public void Normalization_keeps_differences_in_other_values()
    {
        string other = Long.Replace(" 11 ", " 12 ", StringComparison.Ordinal);
        Assert.NotEqual(SessionText.Plain(Long), SessionText.Plain(other));
    }
}
