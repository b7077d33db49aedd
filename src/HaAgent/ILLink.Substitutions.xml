<!-- Library methods that do nothing in the native executable. Each would otherwise keep reflection code and metadata
     that nothing else uses. The build fails if a signature no longer exists. See docs/adr/0018-native-programs.md. -->
<linker>
  <!-- Only ToString() of a Protobuf message uses the JSON formatter. It then returns an empty string. -->
  <assembly fullname="Google.Protobuf">
    <type fullname="Google.Protobuf.JsonFormatter">
      <method signature="System.Void Format(Google.Protobuf.IMessage,System.IO.TextWriter,System.Int32)" body="stub" />
    </type>
  </assembly>
  <!-- Polly checks the ranges of its options. The tests on the ordinary runtime still run these checks. -->
  <assembly fullname="Polly.Core">
    <type fullname="Polly.Utils.ValidationHelper">
      <method signature="System.Void ValidateObject(Polly.ResilienceValidationContext)" body="stub" />
    </type>
  </assembly>
</linker>
