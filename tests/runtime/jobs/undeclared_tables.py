"""The cases of commands_test.py in which the database also has tables of other programs."""


class UndeclaredTables:
    def execute(self, *statements):
        for statement in statements:
            self.store.sql(statement)

    def values(self, table):
        return self.store.sql(f'SELECT x FROM {table} ORDER BY x')

    def test_undeclared_tables_with_rows_are_replaced_only_on_request(self):
        self.execute(f'CREATE TABLE "In voices" (id {self.store.serial}, x INT)', 'CREATE INDEX old ON "In voices" (x)',
                     'INSERT INTO "In voices" (x) VALUES (1)')
        self.command('store backup saved')
        self.execute('INSERT INTO "In voices" (x) VALUES (2), (3)', 'DELETE FROM "In voices" WHERE x = 3', 'DROP INDEX old',
                     'ALTER TABLE "In voices" ADD y INT', 'CREATE TABLE later (x INT)',
                     'CREATE VIEW seen AS SELECT x AS my_job_history FROM later')
        before = sorted(self.store.dump())
        self.execute("INSERT INTO troupe_settings VALUES ('newer', '')")
        output = self.command('store restore saved')
        self.assertEqual(sorted(self.store.dump()), before)
        self.assertIn('In voices: it has rows', output)
        self.assertNotIn('revocations', output)
        output = self.command('store restore saved --all-tables')
        self.assertNotIn('Left out', output)
        self.assertIn('Repeat the revocations of keys', output)
        self.assertEqual(self.values('"In voices"'), ['1'])

    def test_undeclared_tables_that_are_empty_are_filled_if_the_rows_fit(self):
        self.execute(f'CREATE TABLE parent (x {self.store.serial})', 'CREATE TABLE child (x INT REFERENCES parent)',
                     'CREATE TABLE kept (x INT PRIMARY KEY)', 'CREATE TABLE fitting (x INT REFERENCES kept)',
                     'CREATE TABLE orphan (x INT REFERENCES kept)', 'CREATE TABLE altered (y INT)',
                     'INSERT INTO kept VALUES (1), (2)', 'INSERT INTO orphan VALUES (2)',
                     *[f'INSERT INTO {table} VALUES (1)' for table in ['parent', 'child', 'fitting', 'altered']])
        self.command('store backup saved')
        self.execute(*[f'DELETE FROM {table}' for table in ['child', 'parent', 'fitting', 'orphan', 'altered']],
                     'DELETE FROM kept WHERE x = 2', 'ALTER TABLE altered RENAME y TO x')
        output = self.command('store restore saved')
        self.execute('INSERT INTO parent DEFAULT VALUES')
        expected = {'parent': ['1', '2'], 'child': ['1'], 'kept': ['1'], 'fitting': ['1'], 'orphan': [], 'altered': []}
        self.assertEqual({table: self.values(table) for table in expected}, expected)
        self.assertRegex(output, 'altered: it stays empty.*\n  kept: it has rows\n  orphan: it stays empty')
        self.command('store check')

    def test_undeclared_tables_that_the_database_lacks_are_named(self):
        self.execute('CREATE TABLE invoices (x INT)', 'INSERT INTO invoices VALUES (1)')
        self.command('store backup saved')
        self.store = self.other_engine(self.folder)
        self.assertIn('invoices: the database lacks it', self.command('store restore saved'))
        self.execute('CREATE TABLE invoices (x INT)')
        self.assertIn('Filled the undeclared table invoices', self.command('store restore saved'))
        self.assertEqual(self.values('invoices'), ['1'])

    def test_undeclared_rows_never_lose_the_row_that_they_refer_to(self):
        self.execute('CREATE TABLE notes (x TEXT REFERENCES troupe_settings ON DELETE CASCADE)',
                     "INSERT INTO troupe_settings VALUES ('old', '')")
        self.command('store backup saved')
        self.execute("INSERT INTO notes VALUES ('old')")
        self.command('store restore saved')
        self.execute("INSERT INTO troupe_settings VALUES ('new', '')", "INSERT INTO notes VALUES ('new')")
        self.assertRegex(self.command('store restore saved', code=3), 'notes.*foreign key')
        self.assertEqual(self.values('notes'), ['new', 'old'])

    def test_undeclared_tables_of_a_module_do_not_part_from_their_version(self):
        self.command('store backup saved')
        self.execute('CREATE TABLE shop (x INT)', "INSERT INTO troupe_module_migrations VALUES ('shop', 1, 0)")
        self.assertIn("module 'shop'", self.command('store restore saved', code=3))


class UndeclaredTablesOfOtherRoles(UndeclaredTables):
    def test_undeclared_partitions_stay_empty_if_their_table_has_rows(self):
        self.execute('''CREATE TABLE parted (x INT) PARTITION BY LIST (x);
            CREATE TABLE ones PARTITION OF parted FOR VALUES IN (1); CREATE TABLE others PARTITION OF parted DEFAULT;
            INSERT INTO parted VALUES (1), (2)''')
        self.command('store backup saved')
        self.execute('DELETE FROM others')
        self.command('store restore saved')
        self.assertEqual(self.values('parted'), ['1'])

    def test_undeclared_tables_need_no_rights(self):
        self.store = self.engine(self.folder)
        self.execute('''CREATE ROLE modest LOGIN; GRANT ALL ON SCHEMA public TO modest;
            CREATE TABLE secret (x INT PRIMARY KEY); CREATE TABLE shown (x INT REFERENCES secret);
            CREATE TABLE filtered (x INT); CREATE TABLE emptied (x INT); ALTER TABLE filtered ENABLE ROW LEVEL SECURITY;
            GRANT SELECT ON shown, filtered, emptied TO modest''',
                     *[f'INSERT INTO {table} VALUES (1)' for table in ['secret', 'shown', 'filtered', 'emptied']])
        self.store.setting = self.store.setting.replace('user=troupe', 'user=modest')
        self.command('store migrate')
        self.command('store check')
        self.assertRegex(self.command('store backup saved'), 'filtered: .*may not read.*\n  secret: .*may not read')
        self.execute('DELETE FROM emptied')
        before = sorted(self.store.dump())
        self.assertIn('emptied: it stays empty', self.command('store restore saved'))
        self.command('store restore saved --all-tables', code=3)
        self.assertEqual(sorted(self.store.dump()), before)
        self.execute('REVOKE SELECT ON job_history FROM modest')
        for words in 'store check', 'store backup saved':
            self.assertIn('job_history', self.command(words, code=3))
