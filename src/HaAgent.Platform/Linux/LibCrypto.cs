using System.Runtime.InteropServices;

namespace HaAgent.Platform.Linux;

/// <summary>The functions of OpenSSL that .NET does not expose. The runtime uses the same library for TLS.</summary>
public static unsafe partial class LibCrypto
{
    private const string LibraryName = "libcrypto.so.3";
    private const string OlderLibraryName = "libcrypto.so.1.1";

    // Like the runtime, fall back to OpenSSL 1.1. A result of 0 selects the default search.
    static LibCrypto() =>
        NativeLibrary.SetDllImportResolver(typeof(LibCrypto).Assembly, (name, _, _) =>
            name == LibraryName && !NativeLibrary.TryLoad(name, out _) ? NativeLibrary.Load(OlderLibraryName) : 0
        );

    /// <summary>Verifies the signature of a certificate revocation list. See X509_CRL_verify(3).</summary>
    /// <param name="list">A DER-encoded <c>CertificateList</c>.</param>
    /// <param name="issuer">The DER-encoded certificate of the CA.</param>
    /// <returns>False if the signature is wrong, its algorithm is unknown, or an argument is malformed.</returns>
    public static bool VerifyRevocationList(ReadOnlySpan<byte> list, ReadOnlySpan<byte> issuer)
    {
        fixed (byte* listStart = list)
        fixed (byte* issuerStart = issuer)
        {
            var cursor = listStart;
            var crl = d2i_X509_CRL(0, &cursor, list.Length);
            cursor = issuerStart;
            var certificate = d2i_X509(0, &cursor, issuer.Length);
            var key = certificate == 0 ? 0 : X509_get0_pubkey(certificate);
            var isAuthentic = crl != 0 && key != 0 && X509_CRL_verify(crl, key) == 1;
            X509_free(certificate);
            X509_CRL_free(crl);

            // The runtime would attribute a queued error to its next TLS operation on this thread.
            ERR_clear_error();
            return isAuthentic;
        }
    }

    [LibraryImport(LibraryName)]
    private static partial nint d2i_X509_CRL(nint reused, byte** cursor, long length);

    [LibraryImport(LibraryName)]
    private static partial nint d2i_X509(nint reused, byte** cursor, long length);

    [LibraryImport(LibraryName)]
    private static partial nint X509_get0_pubkey(nint certificate);

    [LibraryImport(LibraryName)]
    private static partial int X509_CRL_verify(nint crl, nint key);

    [LibraryImport(LibraryName)]
    private static partial void X509_free(nint certificate);

    [LibraryImport(LibraryName)]
    private static partial void X509_CRL_free(nint crl);

    [LibraryImport(LibraryName)]
    private static partial void ERR_clear_error();
}
