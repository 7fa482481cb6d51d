using System.Net.Sockets;
using Kv.Testing;

namespace Kv.Interop.Tests.Hostile;

/// <summary>Generates the responses of a broken peer.</summary>
/// <param name="recordings">The real peer's recorded responses, including headers, by path.</param>
internal sealed class BrokenPeerResponses(Random random, IReadOnlyDictionary<string, byte[]> recordings)
{
    private readonly Lock _lock = new();

    public async Task AnswerAsync(string head, NetworkStream connection, CancellationToken cancellationToken)
    {
        byte[] answer;
        lock (_lock)
            answer = recordings.TryGetValue(head.Split(' ')[1], out byte[]? recorded) ? Draw(recorded) : Noise();
        await connection.WriteAsync(answer, cancellationToken);
    }

    private byte[] Draw(byte[] recorded)
    {
        byte[] head = recorded[..(recorded.AsSpan().IndexOf("\r\n\r\n"u8) + 4)];
        return random.Next(6) switch
        {
            0 => Noise(),
            1 => [.. head, .. RawPeer.Chunk(Noise())],
            2 => [.. head, .. RawPeer.Chunk([(byte)random.Next(3), 0x7f, .. new byte[20]])], // a giant length
            3 => [.. head, .. "7fffffffffffffff\r\n"u8, .. Noise()],
            4 => recorded[..random.Next(recorded.Length)],
            _ => recorded,
        };
    }

    private byte[] Noise()
    {
        byte[] noise = new byte[random.Next(1, 200)];
        random.NextBytes(noise);
        return noise;
    }
}
