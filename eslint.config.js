// "./build.sh lint" passes the files to check: all except those in eng/unchecked-files.txt.
import js from "@eslint/js";
import { defineConfig } from "eslint/config";
import globals from "globals";

export default defineConfig(js.configs.recommended, {
    files: ["src/**"],
    languageOptions: { globals: globals.browser },
});
