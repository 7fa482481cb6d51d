using System.Diagnostics.CodeAnalysis;
using Kv.Wire;

namespace Kv.Files.Log;

/// <summary>Encodes and decodes raftpb.ConfState for snapshot records and .snap files.</summary>
internal static class ConfStateCodec
{
    private const int VotersField = 1;
    private const int LearnersField = 2;
    private const int VotersOutgoingField = 3;
    private const int LearnersNextField = 4;
    private const int AutoLeaveField = 5;

    public static byte[] Encode(LogConfState state)
    {
        int numbers = state.Voters.Length + state.Learners.Length + state.VotersOutgoing.Length
            + state.LearnersNext.Length + 1;
        var writer = new ProtoWriter(new byte[numbers * ProtoWriter.FieldBytesMax]);
        Put(ref writer, VotersField, state.Voters);
        Put(ref writer, LearnersField, state.Learners);
        Put(ref writer, VotersOutgoingField, state.VotersOutgoing);
        Put(ref writer, LearnersNextField, state.LearnersNext);
        writer.ExplicitNumber(AutoLeaveField, state.AutoLeave ? 1UL : 0UL);
        return writer.WrittenSpan.ToArray();
    }

    public static bool TryDecode(ReadOnlySpan<byte> message, [NotNullWhen(true)] out LogConfState? state)
    {
        var lists = new List<ulong>[LearnersNextField];
        for (int i = 0; i < lists.Length; i++)
            lists[i] = [];

        bool autoLeave = false;
        var reader = new ProtoReader(message);
        while (reader.MoveNext())
        {
            if (reader.Field is >= VotersField and <= LearnersNextField)
                reader.AddNumbersTo(lists[reader.Field - VotersField]);
            else if (reader.Field == AutoLeaveField)
                autoLeave = reader.UInt64() != 0;
        }

        state = new LogConfState([.. lists[0]], [.. lists[1]], [.. lists[2]], [.. lists[3]], autoLeave);
        return !reader.IsMalformed;
    }

    private static void Put(ref ProtoWriter writer, int field, ulong[] numbers)
    {
        foreach (ulong number in numbers)
            writer.ExplicitNumber(field, number);
    }
}
