using System.Text;
using System.Text.RegularExpressions;

namespace Kv.Plugin.Kube;

/// <summary>Reads kubectl's standard error, to which a kubeconfig's exec credential plugin also writes. If kubectl
/// keeps running after some text, that text may be a login prompt, so it is shown. kubectl's own errors are returned
/// instead, because the caller may expect and handle them.</summary>
/// <param name="show">Called with the unchanged text. A prompt may have no trailing newline.</param>
internal sealed partial class LoginPrompts(Action<string> show)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly StringBuilder _pending = new();
    private readonly StringBuilder _kept = new();

    /// <summary>Reads kubectl's standard error to its end, and returns the text that was not shown as a
    /// prompt.</summary>
    public async Task<string> ReadAsync(TextReader error, CancellationToken cancellationToken)
    {
        char[] buffer = new char[4096];
        for (Task? due = null; ; due ??= Task.Delay(Pause, cancellationToken))
        {
            Task<int> read = error.ReadAsync(buffer, cancellationToken).AsTask();
            if (due is not null && await Task.WhenAny(read, due) == due)
            {
                ShowPending();
                due = null;
            }

            int count = await read;
            if (count == 0)
                return _kept.Append(_pending).ToString();
            _pending.Append(buffer, 0, count);
        }
    }

    private void ShowPending()
    {
        string text = _pending.ToString();
        _pending.Clear();
        _kept.AppendJoin("", OwnLines().Matches(text).Select(line => line.Value));
        if (OwnLines().Replace(text, "") is { Length: > 0 } prompt)
            show(prompt);
    }

    [GeneratedRegex(
        @"^([EWI]\d{4} |Error from server|error: |Warning: |Unable to connect|The connection to).*\n?",
        RegexOptions.Multiline)]
    private static partial Regex OwnLines();
}
