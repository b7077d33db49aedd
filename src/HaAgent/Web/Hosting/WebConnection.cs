using System.IO.Pipelines;
using System.Net;
using HaAgent.Rest.Http;
using HaAgent.Rest.Tls;
using Microsoft.AspNetCore.Connections;
using HttpListener = HaAgent.Rest.Http.HttpListener;

namespace HaAgent.Web.Hosting;

/// <summary>One client connection of the web page, with the TLS settings that the REST API has at that time.</summary>
/// <remarks>Kestrel's own TLS support cannot be turned on or off by a reload.</remarks>
internal sealed class WebConnection(ConnectionContext client, TlsAcceptor tls)
{
    private readonly TlsServerContext? _tlsContext = tls.Current;
    private TlsConnection? _tlsConnection;

    /// <inheritdoc cref="IClientRequest.RemoteAddress"/>
    public IPAddress? RemoteAddress { get; } =
        (client.RemoteEndPoint as IPEndPoint)?.Address switch
        {
            { IsIPv4MappedToIPv6: true } mapped => mapped.MapToIPv4(),
            var address => address,
        };

    /// <inheritdoc cref="TlsAcceptor.LacksCertificate"/>
    public bool LacksCertificate => tls.LacksCertificate(_tlsContext, _tlsConnection);

    /// <summary>Whether a reload has changed the TLS settings since the client connected.</summary>
    public bool HasOutdatedTls => _tlsContext != tls.Current;

    /// <param name="http">Kestrel's HTTP protocol handler.</param>
    public async Task RunAsync(ConnectionDelegate http)
    {
        client.Features.Set(this);
        if (_tlsContext is null)
        {
            await http(client);
            return;
        }

        using var timeout = new CancellationTokenSource(HttpListener.DefaultClientTimeout);
        var plain = client.Transport;
        await using var secure = await tls.AcceptAsync(
            _tlsContext,
            new PipeStream(plain),
            RemoteAddress,
            timeout.Token
        );
        if (secure is null)
        {
            return;
        }

        _tlsConnection = secure;
        var decrypted = new StreamPipe(
            PipeReader.Create(secure.Stream, new(leaveOpen: true)),
            PipeWriter.Create(secure.Stream, new(leaveOpen: true))
        );
        client.Transport = decrypted;
        try
        {
            await http(client);
        }
        finally
        {
            // Every response was already flushed. Completing the writer with an exception keeps it from flushing again.
            await decrypted.Input.CompleteAsync();
            await decrypted.Output.CompleteAsync(new ConnectionAbortedException());
            client.Transport = plain;
        }
    }

    private sealed record StreamPipe(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    /// <summary>Presents Kestrel's pipes as the one stream that TLS needs. Only asynchronous calls work.</summary>
    private sealed class PipeStream(IDuplexPipe pipe) : Stream
    {
        private readonly Stream _input = pipe.Input.AsStream(leaveOpen: true);
        private readonly Stream _output = pipe.Output.AsStream(leaveOpen: true);

        public override bool CanRead => true;
        public override bool CanWrite => true;
        public override bool CanSeek => false;
        public override long Length => throw new NotSupportedException();

        public override long Position
        {
            get => throw new NotSupportedException();
            set => throw new NotSupportedException();
        }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            _input.ReadAsync(buffer, cancellationToken);

        public override ValueTask WriteAsync(
            ReadOnlyMemory<byte> buffer,
            CancellationToken cancellationToken = default
        ) => _output.WriteAsync(buffer, cancellationToken);

        public override Task FlushAsync(CancellationToken cancellationToken) => _output.FlushAsync(cancellationToken);

        public override void Flush() => throw new NotSupportedException();

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();
    }
}
