using System.Text;

namespace Kv.Tools.Commands;

/// <summary>Puts the time before each line. Callers write whole lines, so those of two threads do not mix.</summary>
internal sealed class TimedLog(TextWriter output, TimeProvider clock) : TextWriter
{
    public override Encoding Encoding => output.Encoding;

    public override void Write(char value) => output.Write(value);

    public override void WriteLine(string? value) => WriteLine(value.AsSpan());

    public override void WriteLine(ReadOnlySpan<char> buffer) => output.WriteLine($"{clock.GetUtcNow():u} {buffer}");
}
