using Kv.Files;
using Kv.Primitives;

namespace Kv.Backup;

/// <summary>The settings of a profile in the AWS CLI's two files. Each lookup reads them again, so new keys take effect
/// at once.</summary>
internal sealed class AwsProfile(StoreSettings settings)
{
    public string Name { get; } = settings.Variable("AWS_PROFILE") ?? "default";

    /// <summary>The credentials file wins over the configuration file.</summary>
    public IReadOnlyDictionary<string, string> Read()
    {
        Dictionary<string, string> values = [];
        Add(values, "AWS_CONFIG_FILE", "config");
        Add(values, "AWS_SHARED_CREDENTIALS_FILE", "credentials");
        return values;
    }

    private void Add(Dictionary<string, string> values, string variable, string usualName)
    {
        string? path = settings.Variable(variable)
            ?? (settings.Variable("HOME") is { } home ? Path.Combine(home, ".aws", usualName) : null);
        if (path is null || !IsVisible(path))
            return;
        bool isInside = false;
        foreach (string line in ReadLines(path))
        {
            if (line.Trim().Split(']') is [['[', .. var section], _, ..])
                isInside = section.Trim() == Name || section.Trim() == $"profile {Name}";
            else if (isInside && line.Split('=', 2, StringSplitOptions.TrimEntries) is [var name, [_, ..] value])
                values[name.ToLowerInvariant()] = value;
        }
    }

    private static bool IsVisible(string path)
    {
        try
        {
            return UserFile.Exists(path);
        }
        catch (IOException)
        {
            return false; // HOME may be another user's, and the keys may come from elsewhere
        }
    }

    private static string[] ReadLines(string path)
    {
        try
        {
            return UserFile.ReadText(path).Split('\r', '\n');
        }
        catch (IOException fault)
        {
            throw new CommandFailedException($"cannot read the AWS profile: {fault.Message}");
        }
    }
}
