using System.Text.Json;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Configuration;

/// <summary>The part of <see cref="SettingsBinder"/> for logging.</summary>
internal static class LogBinder
{
    private const string RotationJson = "log-rotation-config-json";
    private const string FileScheme = "file://";

    public static LogSettings Bind(Settings settings)
    {
        string[] outputs =
        [
            .. settings.List("log-outputs").Where(output => output.Length > 0).DefaultIfEmpty("default")
                .Select(ToOutput).Distinct(),
        ];
        return new LogSettings
        {
            Level = ToLevel(settings.Text("log-level"))!.Value,
            IsJson = settings.Text("log-format") != "console",
            Outputs = outputs,
            Rotation = settings.Switch("enable-log-rotation") ? Rotation(settings, outputs) : null,
        };
    }

    /// <summary>Returns null if the name is not a level.</summary>
    public static LogLevel? ToLevel(string name) => name.ToLowerInvariant() switch
    {
        "debug" => LogLevel.Debug,
        "info" or "" => LogLevel.Information,
        "warn" or "warning" => LogLevel.Warning,
        "error" => LogLevel.Error,
        "dpanic" or "panic" or "fatal" => LogLevel.Critical,
        _ => null,
    };

    private static string ToOutput(string name) => name switch
    {
        "default" or "/dev/stderr" => "stderr",
        "/dev/stdout" => "stdout",
        _ when name.StartsWith($"{FileScheme}/", StringComparison.Ordinal) =>
            Uri.UnescapeDataString(name[FileScheme.Length..]),
        _ => name,
    };

    private static LogRotation? Rotation(Settings settings, string[] outputs)
    {
        if (outputs.Count(output => output is not ("stderr" or "stdout" or LogSettings.Journal)) != 1)
            settings.Faults.Add("--log-outputs requires a single file path when --enable-log-rotation is set");
        try
        {
            using var json = JsonDocument.Parse(settings.Text(RotationJson));
            return json.RootElement.EnumerateObject()
                .Where(option => option.Value.ValueKind != JsonValueKind.Null)
                .Aggregate(new LogRotation(), With);
        }
        catch (JsonException fault)
        {
            settings.Faults.Add($"--{RotationJson}: improperly formatted log rotation config: {fault.Message}");
        }
        catch (Exception fault) when (fault is InvalidOperationException or FormatException)
        {
            settings.Faults.Add(
                $"--{RotationJson}: invalid log rotation config: maxsize, maxage and maxbackups must be whole "
                + "numbers; localtime and compress must be true or false");
        }

        return null;
    }

    private static LogRotation With(LogRotation rotation, JsonProperty option) => option.Name.ToLowerInvariant() switch
    {
        "maxsize" when option.Value.GetInt32() is > 0 and int megabytes =>
            rotation with { FileBytesMax = (long)megabytes << 20 },
        "maxage" => rotation with { DaysMax = option.Value.GetInt32() },
        "maxbackups" => rotation with { BackupsMax = option.Value.GetInt32() },
        "localtime" => rotation with { UsesLocalTime = option.Value.GetBoolean() },
        "compress" => rotation with { Compresses = option.Value.GetBoolean() },
        _ => rotation,
    };
}
