using System.Runtime.InteropServices;

namespace Kv.Grpc.Http2;

/// <summary>Bindings for the C library nghttp2 (https://nghttp2.org/documentation/), which provides HTTP/2 framing,
/// header compression, flow control and protection against abusive clients. A session must be used by one thread at a
/// time. Negative results are errors.</summary>
internal static unsafe partial class Nghttp2
{
    public const int CallbackFailure = -902;
    public const int Deferred = -508;
    public const int WouldBlock = -504;

    public const byte DataFrame = 0;
    public const byte HeadersFrame = 1;
    public const byte PingFrame = 6;
    public const byte EndStreamFlag = 1;
    public const byte AckFlag = 1;

    // SETTINGS, RFC 9113 6.5.2 and RFC 9218 2.1.
    public const int MaxConcurrentStreams = 3;
    public const int InitialWindowSize = 4;
    public const int MaxHeaderListSize = 6;
    public const int NoRfc7540Priorities = 9;

    // Error codes, RFC 9113 7.
    public const uint NoError = 0;
    public const uint ProtocolError = 1;
    public const uint InternalError = 2;
    public const uint RefusedStream = 7;
    public const uint Cancel = 8;
    public const uint EnhanceYourCalm = 11;

    public const uint DataEnds = 1;
    public const uint DataEndsWithoutStream = 2;
    public const uint DataIsSentByUs = 4;

    // The library has had this name on all systems since 2014. The published binary links it statically; see
    // Kv.Server.csproj.
    private const string Library = "libnghttp2.so.14";

    /// <summary>Checks the result of a function that fails only when out of memory or because of a bug in this code.
    /// </summary>
    public static void Check(int result)
    {
        if (result < 0)
            throw new InvalidOperationException($"nghttp2 failed: {result}");
    }

    /// <exception cref="IOException">The library cannot be loaded.</exception>
    public static void EnsureLoaded()
    {
        try
        {
            Version(0);
        }
        catch (DllNotFoundException missing)
        {
            throw new IOException(
                $"cannot load the HTTP/2 library {Library}; install it (on Debian, the package libnghttp2-14)",
                missing);
        }
    }

    [LibraryImport(Library, EntryPoint = "nghttp2_version")]
    public static partial nint Version(int leastVersion);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_callbacks_new")]
    public static partial int NewCallbacks(out nint callbacks);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_callbacks_set_on_begin_headers_callback")]
    public static partial void SetOnBeginHeaders(
        nint callbacks, delegate* unmanaged[Cdecl]<nint, HeadersFrameHead*, nint, int> callback);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_callbacks_set_on_header_callback")]
    public static partial void SetOnHeader(
        nint callbacks,
        delegate* unmanaged[Cdecl]<nint, FrameHead*, byte*, nuint, byte*, nuint, byte, nint, int> callback);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_callbacks_set_on_data_chunk_recv_callback")]
    public static partial void SetOnData(
        nint callbacks, delegate* unmanaged[Cdecl]<nint, byte, int, byte*, nuint, nint, int> callback);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_callbacks_set_on_frame_recv_callback")]
    public static partial void SetOnFrame(
        nint callbacks, delegate* unmanaged[Cdecl]<nint, FrameHead*, nint, int> callback);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_callbacks_set_on_stream_close_callback")]
    public static partial void SetOnStreamClose(
        nint callbacks, delegate* unmanaged[Cdecl]<nint, int, uint, nint, int> callback);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_callbacks_set_send_data_callback")]
    public static partial void SetSendData(
        nint callbacks, delegate* unmanaged[Cdecl]<nint, FrameHead*, byte*, nuint, nint*, nint, int> callback);

    [LibraryImport(Library, EntryPoint = "nghttp2_option_new")]
    public static partial int NewOption(out nint option);

    [LibraryImport(Library, EntryPoint = "nghttp2_option_set_no_auto_window_update")]
    public static partial void SetNoAutoWindowUpdate(nint option, int isSet);

    [LibraryImport(Library, EntryPoint = "nghttp2_option_set_no_http_messaging")]
    public static partial void SetNoHttpMessaging(nint option, int isSet);

    /// <summary>Limits a client's stream resets to a burst and a rate per second. Exceeding the limit closes the
    /// connection.</summary>
    [LibraryImport(Library, EntryPoint = "nghttp2_option_set_stream_reset_rate_limit")]
    public static partial void SetResetRateMax(nint option, ulong burst, ulong rate);

    [LibraryImport(Library, EntryPoint = "nghttp2_option_set_no_closed_streams")]
    public static partial void SetNoClosedStreams(nint option, int isSet);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_server_new2")]
    public static partial int NewServer(out nint session, nint callbacks, nint userData, nint option);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_del")]
    public static partial void Delete(nint session);

    [LibraryImport(Library, EntryPoint = "nghttp2_submit_settings")]
    public static partial int SubmitSettings(nint session, byte flags, Setting* settings, nuint count);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_set_local_window_size")]
    public static partial int SetWindow(nint session, byte flags, int streamId, int bytes);

    /// <returns>The number of bytes consumed, which is all of them unless there is an error.</returns>
    [LibraryImport(Library, EntryPoint = "nghttp2_session_mem_recv")]
    public static partial nint Receive(nint session, byte* bytes, nuint count);

    /// <returns>How many bytes there are to send; they stay valid until the next call.</returns>
    [LibraryImport(Library, EntryPoint = "nghttp2_session_mem_send")]
    public static partial nint Send(nint session, out byte* bytes);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_want_read")]
    public static partial int WantsRead(nint session);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_want_write")]
    public static partial int WantsWrite(nint session);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_get_outbound_queue_size")]
    public static partial nuint QueuedFrames(nint session);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_set_stream_user_data")]
    public static partial int SetStreamData(nint session, int streamId, nint data);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_get_stream_user_data")]
    public static partial nint GetStreamData(nint session, int streamId);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_consume")]
    public static partial int Consume(nint session, int streamId, nuint bytes);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_consume_connection")]
    public static partial int ConsumeOfConnection(nint session, nuint bytes);

    [LibraryImport(Library, EntryPoint = "nghttp2_submit_response")]
    public static partial int SubmitResponse(
        nint session, int streamId, Field* fields, nuint count, BodySource* data);

    [LibraryImport(Library, EntryPoint = "nghttp2_submit_trailer")]
    public static partial int SubmitTrailer(nint session, int streamId, Field* fields, nuint count);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_resume_data")]
    public static partial int ResumeData(nint session, int streamId);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_get_remote_window_size")]
    public static partial int RemoteWindow(nint session);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_get_stream_remote_window_size")]
    public static partial int RemoteWindow(nint session, int streamId);

    [LibraryImport(Library, EntryPoint = "nghttp2_submit_rst_stream")]
    public static partial int SubmitReset(nint session, byte flags, int streamId, uint code);

    [LibraryImport(Library, EntryPoint = "nghttp2_submit_ping")]
    public static partial int SubmitPing(nint session, byte flags, byte* eightBytes);

    [LibraryImport(Library, EntryPoint = "nghttp2_submit_shutdown_notice")]
    public static partial int SubmitShutdownNotice(nint session);

    [LibraryImport(Library, EntryPoint = "nghttp2_submit_goaway")]
    public static partial int SubmitGoAway(
        nint session, byte flags, int lastStreamId, uint code, byte* text, nuint length);

    [LibraryImport(Library, EntryPoint = "nghttp2_session_get_last_proc_stream_id")]
    public static partial int LastStreamId(nint session);

    /// <summary>nghttp2_frame_hd: the header of every frame.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public struct FrameHead
    {
        public nuint Length;
        public int StreamId;
        public byte Type;
        public byte Flags;
        public byte Reserved;
    }

    /// <summary>nghttp2_headers.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public struct HeadersFrameHead
    {
        public FrameHead Head;
        public nuint PaddingLength;
        public int DependsOn;
        public int Weight;
        public byte IsExclusive;
        public nint Fields;
        public nuint FieldCount;

        /// <summary>0 for request headers; nonzero for trailers and other header blocks.</summary>
        public int Category;
    }

    /// <summary>nghttp2_nv: a header, or a trailer.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public struct Field
    {
        public byte* Name;
        public byte* Value;
        public nuint NameLength;
        public nuint ValueLength;
        public byte Flags;
    }

    /// <summary>nghttp2_settings_entry.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public struct Setting
    {
        public int Id;
        public uint Value;
    }

    /// <summary>nghttp2_data_provider: the callback that supplies a response body.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public struct BodySource
    {
        public nint Source;
        public delegate* unmanaged[Cdecl]<nint, int, byte*, nuint, uint*, nint*, nint, nint> Read;
    }
}
