using HaAgent.Model.Formats;

namespace HaAgent.Model.Tests.Formats;

public class TlsErrorTextTests
{
    [Theory]
    [InlineData(
        "The remote certificate is invalid because of errors in the certificate chain: PartialChain",
        "the certificate is not signed by a trusted CA"
    )]
    [InlineData(
        "Cannot determine the frame size or a corrupted frame was received.",
        "the other side does not use TLS"
    )]
    [InlineData(
        "error:0A000412:SSL routines::sslv3 alert bad certificate",
        "the other side sent the TLS alert \"bad certificate\""
    )]
    [InlineData("error:0A0000C1:SSL routines::no shared cipher", "no shared cipher")]
    [InlineData("Connection refused", null)]
    public void DescribesInnermostCause(string message, string? expected) =>
        Assert.Equal(
            expected,
            TlsErrorText.TryDescribe(new IOException("see inner exception", new IOException(message)))
        );
}
