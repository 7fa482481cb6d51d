using System.Globalization;

namespace Kv.Interop.Tests.Processes;

/// <summary>Reads the environment variables that make a load test larger or longer.</summary>
public static class TestScale
{
    public static int Of(string variable, int byDefault) => Environment.GetEnvironmentVariable(variable) is { } text
        ? int.Parse(text, CultureInfo.InvariantCulture)
        : byDefault;
}
