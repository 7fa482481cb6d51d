using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Kv.Grpc.Http2;

/// <summary>The callbacks that nghttp2 invokes while it receives or sends. They convert pointers to spans and forward
/// to the <see cref="Http2Session"/>. Exceptions must not unwind through C code, so they are stored in the session,
/// which then ends.</summary>
[SuppressMessage("Design", "CA1031:Do not catch general exception types",
    Justification = "Whatever is not caught here ends the process.")]
internal static unsafe class SessionCallbacks
{
    private const int HeadBytes = 9;

    /// <summary>The callback table. All sessions share it, and it is never freed.</summary>
    public static nint Table { get; } = MakeTable();

    /// <summary>Returns the data provider from which nghttp2 reads the stream's response body.</summary>
    public static Nghttp2.BodySource Body(Http2Stream stream) => new() { Source = stream.Slot, Read = &OnReadBody };

    private static nint MakeTable()
    {
        Nghttp2.Check(Nghttp2.NewCallbacks(out nint table));
        Nghttp2.SetOnBeginHeaders(table, &OnBeginHeaders);
        Nghttp2.SetOnHeader(table, &OnHeader);
        Nghttp2.SetOnData(table, &OnData);
        Nghttp2.SetOnFrame(table, &OnFrame);
        Nghttp2.SetOnStreamClose(table, &OnStreamClose);
        Nghttp2.SetSendData(table, &OnSendBody);
        return table;
    }

    private static Http2Session Of(nint self) => (Http2Session)GCHandle.FromIntPtr(self).Target!;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OnBeginHeaders(nint session, Nghttp2.HeadersFrameHead* frame, nint self)
    {
        Http2Session own = Of(self);
        try
        {
            own.OnBeginHeaders(frame->Head.StreamId, isRequest: frame->Category == 0);
            return 0;
        }
        catch (Exception fault)
        {
            return own.Fail(fault);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OnHeader(
        nint session,
        Nghttp2.FrameHead* frame,
        byte* name,
        nuint nameLength,
        byte* value,
        nuint valueLength,
        byte flags,
        nint self)
    {
        Http2Session own = Of(self);
        try
        {
            own.OnHeader(
                new ReadOnlySpan<byte>(name, (int)nameLength), new ReadOnlySpan<byte>(value, (int)valueLength));
            return 0;
        }
        catch (Exception fault)
        {
            return own.Fail(fault);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OnData(nint session, byte flags, int streamId, byte* bytes, nuint count, nint self)
    {
        Http2Session own = Of(self);
        try
        {
            own.OnData(streamId, new ReadOnlySpan<byte>(bytes, (int)count));
            return 0;
        }
        catch (Exception fault)
        {
            return own.Fail(fault);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OnFrame(nint session, Nghttp2.FrameHead* frame, nint self)
    {
        if (frame->Type == Nghttp2.PingFrame && (frame->Flags & Nghttp2.AckFlag) != 0)
            Of(self).Closing.OnPingAnswered();
        if (frame->Type is not (Nghttp2.DataFrame or Nghttp2.HeadersFrame))
            return 0;
        Http2Session own = Of(self);
        try
        {
            own.OnFrame(
                frame->StreamId,
                isHeaders: frame->Type == Nghttp2.HeadersFrame,
                isLast: (frame->Flags & Nghttp2.EndStreamFlag) != 0);
            return 0;
        }
        catch (Exception fault)
        {
            return own.Fail(fault);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OnStreamClose(nint session, int streamId, uint errorCode, nint self)
    {
        Http2Session own = Of(self);
        try
        {
            own.OnStreamClose(streamId);
            return 0;
        }
        catch (Exception fault)
        {
            return own.Fail(fault);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static nint OnReadBody(
        nint session, int streamId, byte* buffer, nuint length, uint* flags, nint* source, nint self)
    {
        Http2Session own = Of(self);
        try
        {
            return own.OnReadBody((int)*source, new Span<byte>(buffer, (int)length), ref *flags);
        }
        catch (Exception fault)
        {
            return own.Fail(fault);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int OnSendBody(
        nint session, Nghttp2.FrameHead* frame, byte* head, nuint length, nint* source, nint self)
    {
        Http2Session own = Of(self);
        try
        {
            return own.OnSendBody((int)*source, new ReadOnlySpan<byte>(head, HeadBytes));
        }
        catch (Exception fault)
        {
            return own.Fail(fault);
        }
    }
}
